//! Tests of the site's search, with a browser that runs no scripts.
mod access;
mod commits;
mod damage;
mod queries;
mod results;
mod site;

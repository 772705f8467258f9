mod harness;
mod job;
mod lfs;
mod pages;
mod pushes;
mod requests;
mod wikis;

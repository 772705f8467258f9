//! NuGet packages.

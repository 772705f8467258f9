//! OpenPGP public keys and signature verification.

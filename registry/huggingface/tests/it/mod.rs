//! The types through their HTTP interfaces and with their real clients.

mod huggingface;

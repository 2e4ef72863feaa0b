"""The core and the features. Their scenarios send only what client libraries send, and expect only what applications depend on."""

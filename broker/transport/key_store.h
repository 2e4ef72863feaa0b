#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/transport/security_config.h"
#include "broker/transport/store_entries.h"

namespace braid::broker {

/// The bytes of a store, read from a file or given inline.
struct StoreSource {
  std::string_view key = {};  // the configuration key that it came from; empty if it is not configured
  std::string content = {};
};

struct StoreSources {
  StoreSource chain;
  StoreSource private_key;  // if it is separate from the chain
  StoreSource trusted;
};

struct TlsIdentity {
  PrivateKey private_key;
  std::vector<Certificate> chain;  // the key's certificate first, then the issuers
};

Outcome<StoreSources> read_stores(const SecurityConfig& config);

/// At least one identity, in the order in which Java's default key manager considers them.
Outcome<std::vector<TlsIdentity>> parse_key_store(const SecurityConfig& config, const StoreSources& sources);

/// What Java trusts: the trusted entries, and the certificate of each private key without its issuers.
Outcome<std::vector<Certificate>> parse_trust_store(const SecurityConfig& config, const StoreSource& source);

}  // namespace braid::broker

#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <string>
#include <string_view>
#include <vector>

#include "broker/transport/c_handle.h"
#include "broker/transport/security_config.h"

namespace braid::broker {

using Certificate = CHandle<X509, X509_free>;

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

struct KeyStore {
  std::vector<Certificate> certificates = {};  // with a key: its own certificate first, then the issuers
  CHandle<EVP_PKEY, EVP_PKEY_free> private_key = {};
};

OrProblem<StoreSources> read_stores(const SecurityConfig& config);

/// These recognize PEM and PKCS12 by content, as Java opens a PKCS12 file under the default type JKS too. A real JKS
/// file fails with the command that converts it.
OrProblem<KeyStore> parse_key_store(const SecurityConfig& config, const StoreSources& sources);
OrProblem<KeyStore> parse_trust_store(const SecurityConfig& config, const StoreSource& source);

}  // namespace braid::broker

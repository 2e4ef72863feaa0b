#pragma once

#include <openssl/asn1.h>
#include <openssl/x509.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"
#include "broker/transport/limits.h"
#include "broker/transport/store_entries.h"

namespace braid::broker {

/// Decrypts the parts of one store: PKCS #5 and #12 schemes, including RC2, RC4 and DES, and those of JKS and JCEKS.
/// A wrong password gives a null value, and every other cause a problem. The store chooses the cost of each key
/// derivation, so their sum is bounded.
class StoreCipher {
 public:
  explicit StoreCipher(std::int64_t iterations_max = kStoreIterationsMax) : iterations_left_(iterations_max) {}

  /// Accounts for a key derivation that the caller is about to run.
  Outcome<> spend(std::int64_t iterations);

  /// The plaintext, parsed as `item`. The caller owns it.
  Outcome<ASN1_VALUE*> decrypt(const X509_ALGOR& scheme, std::string_view ciphertext, const std::string& password,
                               const ASN1_ITEM* item);

  Outcome<PrivateKey> open_key(const KeyEntry& entry, const std::string& password);

 private:
  std::int64_t iterations_left_;
};

/// The integrity check at the end of a JKS or JCEKS file.
std::string jks_digest(std::string_view content, const std::string& password);

}  // namespace braid::broker

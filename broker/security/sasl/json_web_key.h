#pragma once

#include <openssl/evp.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/transport/c_handle.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

enum class JwkType { kRsa, kEc, kEdwards, kSecret };

/// A key that verifies the signatures of tokens. Any thread may use it.
struct JsonWebKey {
  std::string id = {};
  JwkType type = JwkType::kRsa;
  CHandle<EVP_PKEY, EVP_PKEY_free> public_key = {};
  protocol::Bytes secret = {};
};

/// Nothing if the document is not a JWKS. Skips keys that are malformed, too short or not meant for signatures, and
/// symmetric keys unless `with_secrets` is set.
std::optional<std::vector<JsonWebKey>> parse_jwks(std::string_view document, bool with_secrets);

/// Whether the value of a token's "alg" header names a supported signature algorithm, which "none" does not.
bool is_jws_algorithm(std::string_view algorithm);

/// False also if the algorithm is for another type of key, so a public key cannot be passed off as an HMAC secret.
bool verifies_jws(const JsonWebKey& key, std::string_view algorithm, std::string_view signed_text,
                  protocol::ByteView signature);

}  // namespace braid::broker

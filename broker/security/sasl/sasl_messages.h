#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"

namespace braid::broker {

// Parsers of the messages inside SaslAuthenticate. They return nothing for malformed input, and views point into it.

/// RFC 4616.
struct PlainMessage {
  std::string_view authorization_id;
  std::string_view user;
  std::string_view password;
};
std::optional<PlainMessage> parse_plain_message(std::string_view text);

/// RFC 5802, as are the next two.
struct ScramClientFirst {
  std::string_view gs2_header;
  std::string_view bare;  // the message without that header
  std::string authorization_id;
  std::string user;
  std::string_view nonce;
  bool uses_delegation_token = false;
};
std::optional<ScramClientFirst> parse_scram_client_first(std::string_view text);

struct ScramServerFirst {
  std::string_view nonce;
  protocol::Bytes salt;
  std::int64_t iterations = 0;
};
std::optional<ScramServerFirst> parse_scram_server_first(std::string_view text);

struct ScramClientFinal {
  std::string_view without_proof;
  std::string_view channel_binding;  // in base64
  std::string_view nonce;
  protocol::Bytes proof;
};
std::optional<ScramClientFinal> parse_scram_client_final(std::string_view text);

/// RFC 7628. Extensions are ignored.
struct BearerMessage {
  std::string authorization_id;
  std::string_view token;
};
std::optional<BearerMessage> parse_bearer_message(std::string_view text);

/// Escapes ',' and '=' in a SCRAM user name.
std::string escape_sasl_name(std::string_view name);

}  // namespace braid::broker

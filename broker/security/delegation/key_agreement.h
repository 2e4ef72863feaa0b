#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

/// Each broker of a cluster publishes the fingerprint of its delegation.token.secret.key, and compares the others' with
/// it. These functions do no I/O.
namespace braid::broker {

/// The fingerprint of a broker that has no secret key.
inline constexpr std::string_view kNoTokenKey = "none";

/// The published fingerprints by broker id.
using TokenKeyFingerprints = std::map<std::int32_t, std::string>;

/// Whether the broker must publish `own`. Nothing is published in a cluster in which no broker has ever had a key.
bool must_publish_token_key(const TokenKeyFingerprints& published, std::int32_t broker_id, std::string_view own);

/// Groups the brokers by key, in words for the log. Returns nothing if they agree.
std::optional<std::string> describe_token_key_conflict(const TokenKeyFingerprints& published);

}  // namespace braid::broker

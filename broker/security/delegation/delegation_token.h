#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/runtime/shared_index.h"
#include "broker/security/sasl/scram_credential.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// What the brokers store instead of a token's HMAC. None of it is enough to log in or to renew the token.
struct TokenVerifiers {
  std::string key_fingerprint = {};  // of the secret key that issued the token
  std::string digest = {};           // finds the token when a request names its HMAC
  ScramCredential sha256 = {};
  ScramCredential sha512 = {};

  bool operator==(const TokenVerifiers&) const = default;
};

/// A delegation token as the metadata holds it. Principals have the form "User:NAME".
struct DelegationToken {
  std::string id = {};
  std::string owner = {};
  std::string requester = {};
  std::vector<std::string> renewers = {};
  std::int64_t issue_ms = 0;
  std::int64_t expiry_ms = 0;  // never after max_ms
  std::int64_t max_ms = 0;
  TokenVerifiers verifiers = {};

  bool has_expired(protocol::WallTime now) const { return expiry_ms <= now.milliseconds; }
  bool operator==(const DelegationToken&) const = default;
};

/// The tokens of a SecurityImage, in the order of their ids. Copies are cheap.
class DelegationTokens {
 public:
  /// Both return null if there is no such token.
  const DelegationToken* find(std::string_view id) const { return by_id_.find(id).get(); }
  const DelegationToken* find_by_digest(std::string_view digest) const { return by_digest_.find(digest).get(); }
  std::size_t size() const { return by_id_.size(); }
  auto begin() const { return by_id_.begin(); }
  auto end() const { return by_id_.end(); }

  /// Replaces the token with the same id.
  void put(DelegationToken token);
  void erase(std::string_view id);

 private:
  struct ById {
    using Key = std::string_view;
    static Key key(const DelegationToken& token) { return token.id; }
    static bool less(Key a, Key b) { return a < b; }
  };
  struct ByDigest {
    using Key = std::string_view;
    static Key key(const DelegationToken& token) { return token.verifiers.digest; }
    static bool less(Key a, Key b) { return a < b; }
  };

  SharedIndex<DelegationToken, ById> by_id_;
  SharedIndex<DelegationToken, ByDigest> by_digest_;
};

}  // namespace braid::broker

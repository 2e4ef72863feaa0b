#include "broker/security/delegation/key_agreement.h"

#include <fmt/format.h>

#include <vector>

namespace braid::broker {

bool must_publish_token_key(const TokenKeyFingerprints& published, std::int32_t broker_id, std::string_view own) {
  if (const auto found = published.find(broker_id); found != published.end()) return found->second != own;
  return own != kNoTokenKey || !published.empty();
}

std::optional<std::string> describe_token_key_conflict(const TokenKeyFingerprints& published) {
  std::map<std::string_view, std::vector<std::int32_t>> brokers_by_key;
  for (const auto& [id, fingerprint] : published) brokers_by_key[fingerprint].push_back(id);
  if (brokers_by_key.size() < 2) return std::nullopt;
  std::string text;
  for (const auto& [id, fingerprint] : published) {
    const std::vector<std::int32_t>& ids = brokers_by_key[fingerprint];
    if (ids.front() != id) continue;
    if (!text.empty()) text += "; ";
    text += ids.size() == 1 ? fmt::format("broker {} has ", id) : fmt::format("brokers {} have ", fmt::join(ids, ","));
    text += fingerprint == kNoTokenKey ? std::string("no key") : "the key with fingerprint " + fingerprint;
  }
  return text;
}

}  // namespace braid::broker

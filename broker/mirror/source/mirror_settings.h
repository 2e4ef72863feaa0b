#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "broker/client/address.h"
#include "broker/config/config.h"
#include "broker/mirror/source/name_filter.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// The `mirror.*` keys that are fixed at startup. Immutable.
struct MirrorSettings {
  std::vector<client::Address> servers;  // without their security settings, which each thread loads for itself
  NameFilter topics;
  NameFilter groups;
  std::chrono::milliseconds refresh_interval;
  /// With GSSAPI, all threads share one login, which rereads its files itself and keeps its tickets between
  /// connections.
  std::shared_ptr<const SaslClientCredentials> kerberos_login = {};
};

/// None without mirror.bootstrap.servers. Also validates the security keys.
Outcome<std::optional<MirrorSettings>> load_mirror_settings(const Config& config);

}  // namespace braid::broker

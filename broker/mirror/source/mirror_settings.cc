#include "broker/mirror/source/mirror_settings.h"

#include <string>
#include <utility>

#include "broker/config/authorizer_settings.h"
#include "broker/logging/warn_once.h"
#include "broker/security/sasl/sasl_client.h"

namespace braid::broker {
namespace {

void warn_of_unused_mirror_keys(const Config& config, bool has_source, const ClientSecurity& security) {
  for (const auto& [key, entry] : config.entries()) {
    if (!key.starts_with("mirror.") || key == "mirror.bootstrap.servers") continue;
    if (!has_source) {
      warn_once("config", "mirror settings have no effect without mirror.bootstrap.servers", {{"key", key}});
    } else if (security.sasl == nullptr &&
               (key.starts_with("mirror.sasl.") || (key.starts_with("mirror.ssl.") && security.tls == nullptr))) {
      warn_once("config", "a security setting of the mirror has no effect; check mirror.security.protocol",
                {{"key", key}});
    }
  }
}

}  // namespace

Outcome<std::optional<MirrorSettings>> load_mirror_settings(const Config& config) {
  constexpr std::string_view kServers = "mirror.bootstrap.servers";
  MirrorSettings settings{{}, {}, {}, std::chrono::milliseconds(config.integer("mirror.refresh.interval.ms"))};
  if (config.text(kServers).empty()) {
    warn_of_unused_mirror_keys(config, false, {});
    return std::optional<MirrorSettings>();
  }
  auto servers = client::parse_addresses(config.text(kServers));
  if (servers.has_error()) return Failure{problem_with(config, kServers, servers.error().message)};
  settings.servers = *std::move(servers);
  TRY(settings.topics, NameFilter::load(config, "mirror.topics"));
  TRY(settings.groups, NameFilter::load(config, "mirror.groups"));
  if (split_patterns(config.text("mirror.topics")).empty())
    warn_once("config", "mirror.topics has no pattern, so no topic is mirrored");
  if (config.boolean("mirror.acls.enable") && !has_authorizer(config))
    return Failure{
        problem_with(config, "mirror.acls.enable", "needs authorizer.class.name, or the ACLs would have no effect")};
  TRY(const ClientSecurity security, load_client_security(config, "mirror."));
  warn_of_unused_mirror_keys(config, true, security);
  if (security.sasl != nullptr)
    for (const std::string& warning : security.sasl->warnings) warn_once("config", warning);
  if (security.sasl != nullptr && security.sasl->kerberos) settings.kerberos_login = security.sasl;
  return std::optional(std::move(settings));
}

}  // namespace braid::broker

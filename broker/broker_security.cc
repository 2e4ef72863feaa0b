#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <exception>
#include <optional>

#include "broker/broker_wiring.h"
#include "broker/logging/log.h"
#include "broker/metadata/security_image.h"
#include "broker/security/sasl/authentication.h"

namespace braid::broker {
namespace {

/// Kafka's first users come from `kafka-storage.sh format`, so a configuration taken from Kafka has none.
void warn_of_missing_scram_users(const Authentication& authentication, const SecurityImage& security) {
  if (security.scram_credentials.size() > 0 || !authentication.bootstrap_users().empty()) return;
  const auto is_scram = [](const auto& enabled) { return as_scram(enabled.first).has_value(); };
  for (const auto& [name, listener] : authentication.secured_listeners())
    if (listener.sasl && std::ranges::all_of(listener.sasl->mechanisms, is_scram))
      log(LogLevel::kWarning, "security",
          "nobody can log in because no SCRAM user exists; create one with sasl.scram.bootstrap.users",
          {{"listener", name}});
}

}  // namespace

std::string Broker::Wiring::open_authentication() {
  if (std::string problem = create_bootstrap_users(); !problem.empty()) return problem;
  warn_of_missing_scram_users(authentication, *parts->metadata.image()->security);
  authentication.start([&metadata = parts->metadata](std::string_view user, ScramMechanism mechanism) {
    const auto image = metadata.image();
    const ScramCredential* const stored = image->security->find_scram(user, mechanism);
    return stored != nullptr ? std::optional(*stored) : std::nullopt;
  });
  // Handshakes get at most half of the processors, so a storm of them leaves the rest to established connections.
  const auto has_tls = [](const ListenerSettings& each) { return each.security.tls; };
  if (authentication.http_tls() || std::ranges::any_of(settings.listeners, has_tls))
    handshake_workers = std::make_unique<Workers>((loops.size() + 1) / 2);
  return {};
}

void Broker::Wiring::apply_quotas() {
  ClientQuotas& quotas = parts->quotas;
  quotas.update(parts->metadata.image()->security->quotas);
  parts->metadata.listen([&quotas](const MetadataChange& change) { quotas.update(change.after.security->quotas); });
}

/// Acts only while no SCRAM credential exists, so that a restart does not undo a password change or a deletion.
std::string Broker::Wiring::create_bootstrap_users() {
  if (authentication.bootstrap_users().empty()) return {};
  const auto created = std::make_shared<bool>(false);
  const auto decide = [this, created] {
    MetadataDecision records;
    *created = parts->metadata.state().image()->security->scram_credentials.size() == 0;
    if (!*created) return records;
    for (const BootstrapUser& user : authentication.bootstrap_users())
      records.push_back(record_of_scram_credential(user.name, user.mechanism, &user.credential));
    return records;
  };
  const auto outcome = std::make_shared<std::optional<boost::system::error_code>>();
  boost::asio::co_spawn(loops.front()->context(), parts->metadata.commit(decide),
                        [outcome](const std::exception_ptr& /*none is thrown*/, const protocol::Result<void>& result) {
                          *outcome = result.error();
                        });
  while (!*outcome && !stopping) loops.front()->context().run_one();
  if (stopping) return {};
  if (**outcome) return std::string("cannot store sasl.scram.bootstrap.users: ").append((*outcome)->message());
  log(LogLevel::kInfo, "security",
      *created ? "created the users in sasl.scram.bootstrap.users; remove the key from the configuration"
               : "sasl.scram.bootstrap.users is ignored because SCRAM users exist; remove it from the configuration");
  return {};
}

}  // namespace braid::broker

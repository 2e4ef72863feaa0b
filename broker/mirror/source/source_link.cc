#include "broker/mirror/source/source_link.h"

#include <pthread.h>

#include <utility>

namespace braid::broker {

Outcome<> SourceLink::prepare() {
  if (cluster_) return {};
  static_cast<void>(::pthread_setname_np(::pthread_self(), "braid-mirror"));  // only for profiling
  auto security = load_client_security(config_, "mirror.");
  if (security.has_error()) return security.error();
  if (settings_.kerberos_login) security->sasl = settings_.kerberos_login;
  security_ = *std::move(security);
  cluster_.emplace(client::ClusterOptions{
      .client_id = "braid-mirror", .waits_for_restart = false, .security_option = "mirror.security.protocol"});
  return {};
}

Outcome<client::Cluster*> SourceLink::cluster() {
  TRY_DO(prepare());
  if (!bootstrapped_) {
    std::vector<client::Address> servers = settings_.servers;
    for (client::Address& server : servers) server.security = security_;
    TRY_DO(cluster_->connect(servers, deadline()));
    bootstrapped_ = true;
  }
  return &*cluster_;
}

Outcome<client::Connection*> SourceLink::connection_to(client::Address address) {
  TRY_DO(prepare());
  address.security = security_;
  return cluster_->connection_to(address, deadline());
}

void SourceLink::disconnect() {
  cluster_.reset();
  bootstrapped_ = false;
}

}  // namespace braid::broker

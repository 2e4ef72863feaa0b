#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/client/access.h"
#include "broker/mirror/runtime/round_timer.h"
#include "broker/mirror/source/source_link.h"

namespace braid::broker {

/// Copies ACLs and client quotas as access_plan.h decides, if the configuration asks for it. Only the controller acts.
/// Lane only.
class AccessCopier {
 public:
  /// Both must outlive this object.
  AccessCopier(const MirrorContext& context, const MirrorSettings& settings)
      : context_(context),
        copies_acls_(context.config.boolean("mirror.acls.enable")),
        copies_quotas_(context.config.boolean("mirror.quotas.enable")),
        timer_(context, settings.refresh_interval),
        link_(context.loop(), context.config, settings) {}

  /// Returns at once if nothing is to be copied.
  boost::asio::awaitable<void> run();

  void refresh() { timer_.refresh(); }
  std::int64_t refresh_age_ms() const { return copies_acls_ || copies_quotas_ ? timer_.refresh_age_ms() : 0; }
  SourceLink& link() { return link_; }
  const MirrorError& error() const { return error_; }

 private:
  /// None where the source was not asked, or has no list to give.
  struct Listing {
    std::optional<std::vector<client::AclBinding>> acls = {};
    std::optional<std::vector<client::ClientQuota>> quotas = {};
    std::set<std::string> topics = {};  // read with the ACLs
    MirrorError error = {};
  };
  /// A full disk refuses a commit with any addition, which must not keep a revoked right in force.
  enum class Changes : std::uint8_t { kAll, kRevocations };
  /// As many changes as fit into one commit.
  struct Step {
    MetadataDecision records = {};
    std::vector<std::pair<std::string_view, std::string>> logged = {};  // message and item of each record
    bool is_last = true;
  };

  boost::asio::awaitable<MirrorError> copy();
  // These run on the link's thread.
  Listing read_source();
  Outcome<std::set<std::string>> read_topic_names();
  Step plan(const Listing& listing, const MetadataImage& image, Changes changes);

  const MirrorContext& context_;
  const bool copies_acls_;
  const bool copies_quotas_;
  RoundTimer timer_;
  MirrorError error_;
  std::set<std::string> skipped_;  // the items that the last plan left out, which have been logged
  SourceLink link_;
};

}  // namespace braid::broker

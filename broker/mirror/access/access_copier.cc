#include "broker/mirror/access/access_copier.h"

#include <fmt/format.h>

#include "broker/logging/log.h"
#include "broker/logging/warn_once.h"
#include "broker/metadata/features.h"
#include "broker/mirror/access/access_plan.h"
#include "broker/mirror/status/causes.h"
#include "protocol/base/utf8.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// A source without an authorizer or without the API has no list. That is no error, and deletes nothing.
template <class Entry>
std::optional<std::vector<Entry>> take_access_list(Outcome<std::vector<Entry>> listed, std::string_view key,
                                                   MirrorError& error) {
  using enum protocol::ErrorCode;
  if (listed.has_value() && listed->size() <= kMirrorAccessEntriesMax) return *std::move(listed);
  if (listed.has_value()) {
    keep_worse(error, mirror_error(MirrorCause::kCannotCreate, fmt::format("{}: the source has more than {} entries",
                                                                           key, kMirrorAccessEntriesMax)));
  } else if (listed.error().code == kSecurityDisabled || listed.error().code == kUnsupportedVersion) {
    warn_once("mirror", "the source has nothing to copy",
              {{"key", std::string(key)}, {"detail", listed.error().message}});
  } else {
    keep_worse(error, source_error(listed.error()));
  }
  return std::nullopt;
}

}  // namespace

boost::asio::awaitable<void> AccessCopier::run() {
  while (copies_acls_ || copies_quotas_) {
    const bool is_refresh = co_await timer_.next();
    error_ = co_await copy();
    if (is_transient(error_)) timer_.retry();
    if (is_refresh && error_.empty()) timer_.refreshed();
  }
}

boost::asio::awaitable<MirrorError> AccessCopier::copy() {
  auto image = context_.metadata.image();
  if (move_progress(*image).is_over()) co_return MirrorError();
  if (!all_brokers_support(*image, FeatureLevel::kMigration))
    co_return mirror_error(MirrorCause::kLocalUnavailable,
                           "copying ACLs and quotas waits until all brokers have been upgraded");
  if (!context_.is_controller()) co_return MirrorError();
  Listing listing;
  const auto read = [&] { listing = read_source(); };
  co_await link_.run(read);
  Changes changes = Changes::kAll;
  for (bool is_done = false; !is_done;) {
    image = context_.metadata.state().image();
    Step step;
    const auto job = [&] { step = plan(listing, *image, changes); };
    co_await link_.run(job);
    if (step.records.empty()) break;
    bool is_current = false;
    const auto decide = [&] {
      const auto latest = context_.metadata.state().image();
      is_current = latest->security == image->security && move_progress(*latest) == move_progress(*image);
      return is_current ? step.records : MetadataDecision();
    };
    const protocol::Result<void> committed = co_await context_.metadata.commit(decide);
    if (committed.has_error()) {
      MirrorError error = mirror_error(MirrorCause::kLocalUnavailable, commit_error_message(committed.error()));
      if (changes == Changes::kRevocations || committed.error() != storage::StorageErrc::disk_full) co_return error;
      keep_worse(listing.error, error);
      changes = Changes::kRevocations;
      continue;
    }
    if (!is_current)
      co_return mirror_error(MirrorCause::kLocalUnavailable, "ACLs or quotas are being changed on Braid");
    for (const auto& [message, item] : step.logged) log(LogLevel::kInfo, "security", message, {{"item", item}});
    // A deletion may have waited for an addition of this step.
    is_done = step.is_last && !image->broker->boolean("allow.everyone.if.no.acl.found");
  }
  co_return listing.error;
}

AccessCopier::Listing AccessCopier::read_source() {
  Listing listing;
  const auto connect = [this] -> Outcome<client::Connection*> {
    TRY(client::Cluster* const cluster, link_.cluster());
    return cluster->any_broker(link_.deadline());
  };
  const Outcome<client::Connection*> broker = connect();
  if (broker.has_error()) {
    link_.disconnect();
    listing.error = source_error(broker.error());
    return listing;
  }
  if (copies_acls_)
    listing.acls =
        take_access_list(client::describe_acls_on(**broker, link_.deadline()), "mirror.acls.enable", listing.error);
  if (copies_quotas_)
    listing.quotas =
        take_access_list(client::describe_quotas_on(**broker, link_.deadline()), "mirror.quotas.enable", listing.error);
  if (!listing.acls) return listing;
  Outcome<std::set<std::string>> names = read_topic_names();
  if (names.has_value()) {
    listing.topics = *std::move(names);
  } else {
    listing.acls.reset();
    keep_worse(listing.error, source_error(names.error()));
  }
  return listing;
}

Outcome<std::set<std::string>> AccessCopier::read_topic_names() {
  TRY(client::Cluster* const cluster, link_.cluster());
  TRY(const std::vector<client::TopicMetadata> listed, cluster->all_topics(link_.deadline()));
  std::set<std::string> names;
  for (const client::TopicMetadata& topic : listed) names.insert(topic.name);
  return names;
}

AccessCopier::Step AccessCopier::plan(const Listing& listing, const MetadataImage& image, Changes changes) {
  Step step;
  std::size_t bytes = 0;
  std::set<std::string> skipped;
  const auto take = [&](const auto& difference, bool revokes, std::string_view message, const std::string& text) {
    std::string item = protocol::to_valid_utf8(text, kMirrorMessageBytesMax);
    if (!difference.obstacle.empty()) {
      if (skipped.size() < kMirrorLoggedSkipsMax && skipped.insert(item).second && !skipped_.contains(item))
        log(LogLevel::kWarning, "mirror", "an ACL or quota differs from the source; `braid mirror check` lists all",
            {{"item", item}, {"detail", std::string(difference.obstacle)}});
    } else if (bytes >= kMirrorAccessBytesPerCommit) {
      step.is_last = false;
    } else if (revokes || changes == Changes::kAll) {
      bytes += step.records.emplace_back(record_of_difference(difference)).size();
      step.logged.emplace_back(message, std::move(item));
    }
  };
  if (listing.acls)
    for (const AclDifference& each : compare_acls(*listing.acls, image, listing.topics))
      take(each, each.is_removal && each.acl.permission == AclPermission::kAllow,
           each.is_removal ? "the mirror deleted an ACL" : "the mirror copied an ACL", acl_text(each.acl));
  if (listing.quotas)
    for (const QuotaDifference& each : compare_quotas(*listing.quotas, image))
      take(each, /*revokes=*/false, each.limit ? "the mirror copied a quota" : "the mirror deleted a quota",
           fmt::format("{} {}{}", each.entity, each.key, each.limit ? fmt::format("={}", *each.limit) : ""));
  if (listing.error.empty()) skipped_.clear();
  if (skipped_.size() < kMirrorLoggedSkipsMax) skipped_.merge(skipped);
  return step;
}

}  // namespace braid::broker

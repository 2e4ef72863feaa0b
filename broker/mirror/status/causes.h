#pragma once

#include <string>
#include <string_view>

#include "broker/partition/mirror_state.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// The values of MirrorError::cause. They are stored and shown to programs, so they never change:
/// docs/guides/migrating.md.
struct MirrorCause {
  // These pass without an operator.
  static constexpr std::string_view kSourceUnavailable = "source_unavailable";
  static constexpr std::string_view kLocalUnavailable = "local_unavailable";
  static constexpr std::string_view kOffsetsPending = "offsets_pending";

  // The topic resumes once the cause is removed.
  static constexpr std::string_view kNotAuthorized = "not_authorized";
  static constexpr std::string_view kNotConfigured = "not_configured";
  static constexpr std::string_view kNameConflict = "name_conflict";
  static constexpr std::string_view kCannotCreate = "cannot_create";
  static constexpr std::string_view kSourceDeleted = "source_deleted";
  static constexpr std::string_view kSourceRecreated = "source_recreated";
  static constexpr std::string_view kInvalidBatch = "invalid_batch";

  // Records are still copied, but a promotion must be forced until the cause is removed.
  static constexpr std::string_view kConfigRefused = "config_refused";
  static constexpr std::string_view kRecordsMissing = "records_missing";

  // Only of groups. They resume once the cause is removed, and do not hold up a promotion.
  static constexpr std::string_view kSourceRefused = "source_refused";
  static constexpr std::string_view kGroupActive = "group_active";

  // These are stored in the metadata. The topic can only be promoted or deleted.
  static constexpr std::string_view kSourceTruncated = "source_truncated";
  static constexpr std::string_view kRecordsExpired = "records_expired";
  static constexpr std::string_view kTombstonesExpired = "tombstones_expired";
  static constexpr std::string_view kOldFormat = "old_message_format";
};

/// The message is cut to a bounded length, and made valid UTF-8.
MirrorError mirror_error(std::string_view cause, std::string_view message);
/// not_authorized or source_unavailable.
MirrorError source_error(const Failure& failure);

bool is_transient(const MirrorError& error);
bool is_final(const MirrorError& error);
/// Whether a topic with this error must not be fetched.
bool stops_fetching(const MirrorError& error);

/// Replaces `kept` if `other` comes later in this order: empty, transient, config_refused or records_missing, any
/// other.
void keep_worse(MirrorError& kept, const MirrorError& other);

}  // namespace braid::broker

#include "broker/mirror/status/causes.h"

#include "broker/mirror/limits.h"
#include "protocol/base/utf8.h"

namespace braid::broker {

MirrorError mirror_error(std::string_view cause, std::string_view message) {
  return {std::string(cause), protocol::to_valid_utf8(message, kMirrorMessageBytesMax)};
}

MirrorError source_error(const Failure& failure) {
  using enum protocol::ErrorCode;
  const bool denied = failure.code == kTopicAuthorizationFailed || failure.code == kGroupAuthorizationFailed ||
                      failure.code == kClusterAuthorizationFailed;
  return mirror_error(denied ? MirrorCause::kNotAuthorized : MirrorCause::kSourceUnavailable, failure.message);
}

bool is_transient(const MirrorError& error) {
  return error.cause == MirrorCause::kSourceUnavailable || error.cause == MirrorCause::kLocalUnavailable ||
         error.cause == MirrorCause::kOffsetsPending;
}

bool is_final(const MirrorError& error) {
  return error.cause == MirrorCause::kSourceTruncated || error.cause == MirrorCause::kRecordsExpired ||
         error.cause == MirrorCause::kTombstonesExpired || error.cause == MirrorCause::kOldFormat;
}

bool stops_fetching(const MirrorError& error) {
  return !error.empty() && !is_transient(error) && error.cause != MirrorCause::kConfigRefused &&
         error.cause != MirrorCause::kRecordsMissing;
}

void keep_worse(MirrorError& kept, const MirrorError& other) {
  if (other.empty() || stops_fetching(kept)) return;
  if (kept.empty() || stops_fetching(other) || (is_transient(kept) && !is_transient(other))) kept = other;
}

}  // namespace braid::broker

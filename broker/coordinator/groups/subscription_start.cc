#include "broker/coordinator/groups/subscription_start.h"

#include <algorithm>
#include <array>

#include "protocol/base/errc.h"
#include "protocol/messages/cg_01_offset_commit.h"
#include "protocol/messages/cg_02_group_metadata.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {

constexpr std::int16_t kSubscriptionStartVersion = 0;

/// The key has the fields of an offset's, with the block in place of the partition.
protocol::Bytes subscription_start_key(const SubscriptionStartKey& key) {
  return encode_prefixed(kSubscriptionStartKeyType, protocol::OffsetCommitKey{key.group, key.topic, key.block}, 0);
}

}  // namespace

GroupRecord record_of_subscription_start(const SubscriptionStartKey& key, const SubscriptionStart& start) {
  protocol::Bytes value(sizeof(std::int16_t) + sizeof(protocol::Uuid) + sizeof(std::int32_t) +
                        start.ends.size() * sizeof(std::int64_t));
  protocol::Writer out(value);
  out.i16(kSubscriptionStartVersion);
  out.uuid(start.topic_id);
  out.i32(static_cast<std::int32_t>(start.ends.size()));
  for (const std::int64_t end : start.ends) out.i64(end);
  return {subscription_start_key(key), std::move(value)};
}

GroupRecord record_of_no_subscription_start(const SubscriptionStartKey& key) {
  return {subscription_start_key(key), std::nullopt};
}

protocol::Result<SubscriptionStart> parse_subscription_start(protocol::ByteView value) {
  protocol::Reader in(value);
  if (in.i16() != kSubscriptionStartVersion) return make_error_code(protocol::Errc::unsupported_version);
  SubscriptionStart start{.topic_id = in.uuid()};
  const std::int32_t count = in.i32();
  if (count < 0 || count > kSubscriptionBlockPartitions) return make_error_code(protocol::Errc::malformed);
  start.ends.resize(static_cast<std::size_t>(count));
  for (std::int64_t& end : start.ends) end = in.i64();
  if (!in.ok()) return make_error_code(protocol::Errc::malformed);
  return start;
}

std::optional<std::string_view> group_with_new_epoch(const GroupRecord& record) {
  constexpr std::array<std::int16_t, 3> kEpochKeyTypes{2, 3, 17};
  protocol::Reader in(record.key);
  if (!record.value || std::ranges::count(kEpochKeyTypes, in.i16()) == 0) return std::nullopt;
  protocol::Arena arena;
  protocol::GroupMetadataKey key;  // all three have only the group id
  if (protocol::decode(in, 0, arena, key).has_error()) return std::nullopt;
  return key.group;
}

}  // namespace braid::broker

#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/resource_key.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "protocol/messages/error_code.h"

/// The messages between `braid remote` and a broker.
namespace braid::broker {

inline constexpr std::int16_t kRemoteApiKey = 10'006;

/// Starts a job, or asks for the one with this id. Every job may be repeated, also on another broker.
struct RemoteRequest {
  enum class Action : std::int8_t { kList, kVerify, kAdopt, kRestore, kAbandon };
  /// Which of another writer's uploads an adoption may give up.
  enum class Discard : std::int8_t { kNothing, kConflicting, kAll };

  Action action = Action::kList;
  std::string source = {};               // a cluster id
  std::vector<std::string> topics = {};  // empty for all
  bool is_dry_run = false;
  std::int16_t replication_factor = -1;
  OwnConfigs configs = {};    // override those of the source
  std::int64_t retry_ms = 0;  // how long a request to the store is repeated
  protocol::Uuid job = {};
  Discard discard = Discard::kNothing;
  bool skips_lost = false;            // a restore goes on without what is missing or damaged
  bool takes_newest_offsets = false;  // instead of the checkpoint
  bool stays_unfinished = false;      // until the request is repeated without this, once the groups have their offsets
};

struct RestoredOffset {
  std::string topic = {};
  std::int32_t partition = 0;
  std::int64_t offset = 0;
  std::int64_t saved_offset = 0;  // higher if the group had read records that were not uploaded
  std::string metadata = {};
};

struct RestoredGroup {
  std::string id = {};
  std::vector<RestoredOffset> offsets = {};
  bool is_share = false;  // its offsets are start offsets
};

struct RemoteReport {
  boost::json::object tables = {};  // arrays of rows, as the command prints them
  std::vector<std::string> warnings = {};
  std::vector<std::string> problems = {};  // the command fails if there is one
  std::vector<RestoredGroup> groups = {};  // the command commits them

  /// Creates the table if necessary.
  boost::json::array& table(const char* name);
};

struct RemoteResponse {
  protocol::ErrorCode error_code = protocol::ErrorCode::kNone;
  std::string error_message = {};
  bool is_done = false;
  std::int64_t partitions = 0;
  std::int64_t partitions_done = 0;
  std::int64_t bytes = 0;
  std::int64_t bytes_done = 0;
  RemoteReport report = {};
  std::string stage = {};  // what the counts are of
};

protocol::Bytes encode_remote_request(const RemoteRequest& request);
protocol::Result<RemoteRequest> decode_remote_request(protocol::ByteView body);
protocol::Bytes encode_remote_response(const RemoteResponse& response);
protocol::Result<RemoteResponse> decode_remote_response(protocol::ByteView body);

}  // namespace braid::broker

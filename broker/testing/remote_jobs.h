#pragma once

#include <gtest/gtest.h>

#include <boost/json/serialize.hpp>
#include <cstddef>
#include <string>

#include "broker/runtime/random_uuid.h"
#include "broker/testing/tiered_node.h"
#include "broker/tiering/admin/remote_messages.h"
#include "broker/transport/request_frame.h"

/// Runs the jobs of `braid remote` on a node, as the command does.
namespace braid::broker {

inline protocol::Bytes remote_frame(const RemoteRequest& request) {
  const protocol::Bytes frame = frame_request(kRemoteApiKey, 0, encode_remote_request(request));
  return {frame.begin() + sizeof(std::int32_t), frame.end()};
}

inline RemoteResponse run_job(TieredNode& tiered, RemoteRequest request) {
  constexpr std::size_t kHeadBytes = 8;  // the size and the correlation id
  if (request.job.unset()) request.job = random_uuid();
  while (true) {
    const Completion completion = tiered.node().exchange(remote_frame(request));
    const protocol::Bytes frame = joined(std::get<Reply>(completion));
    RemoteResponse response = decode_remote_response(protocol::ByteView(frame).subspan(kHeadBytes)).value();
    if (response.is_done || response.error_code != protocol::ErrorCode::kNone) return response;
  }
}

/// Everything that the command would print.
inline std::string report_text(const RemoteResponse& response) {
  std::string text = response.error_message + boost::json::serialize(response.report.tables);
  for (const std::string& each : response.report.warnings) text += "\nwarning: " + each;
  for (const std::string& each : response.report.problems) text += "\nproblem: " + each;
  return text;
}

inline testing::AssertionResult mentions(const RemoteResponse& response, const std::string& part) {
  const std::string text = report_text(response);
  if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "no " << part << " in " << text;
}

}  // namespace braid::broker

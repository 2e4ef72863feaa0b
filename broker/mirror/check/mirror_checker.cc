#include "broker/mirror/check/mirror_checker.h"

#include <algorithm>
#include <utility>

#include "broker/mirror/check/comparison.h"

namespace braid::broker {

boost::asio::awaitable<MirrorResponse> MirrorChecker::check(std::int32_t timeout_ms) {
  if (std::exchange(is_running_, true))
    co_return MirrorResponse{protocol::ErrorCode::kRequestTimedOut, "another check is running on this broker"};
  const double seconds = static_cast<double>(std::min(timeout_ms, kMirrorCheckTimeoutMsMax)) / 1000;
  SourceInventory source;
  const auto read = [&] { source = read_source_inventory(link_, settings_, seconds); };
  co_await link_.run(read);
  MirrorRequest request;
  request.check_timeout_ms = timeout_ms;  // the reports then have their notices
  const ClusterReport all = co_await gather_reports(context_, std::move(request));
  const auto image = context_.metadata.image();
  MirrorResponse response;
  const auto compare = [&] {
    std::vector<Finding> findings = compare_clusters(source, {*image, settings_, all.report});
    if (!all.is_complete)
      FindingList(FindingKind::kTopic, findings)
          .add(FindingStatus::kUnknown, "", "A broker of Braid did not report its part of the mirror.");
    bound_findings(findings);
    response.findings = std::move(findings);
    source = {};  // freeing it is no work for the lane
  };
  co_await link_.run(compare);
  is_running_ = false;
  co_return response;
}

}  // namespace braid::broker

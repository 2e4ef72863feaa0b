#pragma once

#include <cstdint>

#include "broker/api/request.h"

namespace braid::broker {

/// The private, unadvertised API with which a broker's explorer asks the other group coordinators. It needs
/// FeatureLevel::kScheduling. See api/group_reports.
inline constexpr std::int16_t kGroupReportApiKey = 10'003;

protocol::Result<Answer> answer_group_report(RequestContext& context);

}  // namespace braid::broker

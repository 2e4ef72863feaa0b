#pragma once

#include "broker/mirror/status/mirror_report.h"
#include "tools/cli/client/session.h"

namespace braid::broker {

/// Sends one request of the mirror's API to any broker, and fails if the response has an error. `closed` counts the
/// attempts without a response; the third one is not retriable.
Outcome<MirrorResponse> call_mirror_once(ClientSession& session, const MirrorRequest& request,
                                         const client::Deadline& deadline, int& closed);

}  // namespace braid::broker

#include "broker/runtime/build_info.h"

#include "broker/runtime/revision.h"

namespace braid::broker {

std::string_view version() { return kVersion; }
std::string_view revision() { return kRevision; }

}  // namespace braid::broker

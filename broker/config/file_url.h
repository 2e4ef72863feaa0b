#pragma once

#include <string>
#include <string_view>

namespace braid::broker {

/// The path in `file:///PATH` or `file:/PATH`, with its percent escapes decoded. Any other text is returned unchanged.
std::string path_of_location(std::string_view location);

}  // namespace braid::broker

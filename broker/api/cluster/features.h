#pragma once

#include <span>

#include "broker/api/request.h"

namespace braid::broker {

/// The features that work here, as ApiVersions lists them and UpdateFeatures takes them. Clients act on them: a listed
/// transaction.version of 2 makes producers use the second transaction protocol, so that a feature is listed when what
/// its levels promise works. docs/decisions/metadata.md.
std::span<const Feature> served_features();

}  // namespace braid::broker

#pragma once

#include <span>

#include "broker/metadata/image.h"
#include "broker/replication/machine/replicator.h"

namespace braid::broker {

/// A copy of the image that has the reported leaders, where their epochs are later. It is only for telling clients
/// where to go: their ISRs are the old ones without this broker, and only the indexes by name and by id are amended.
MetadataImage amended_image(const MetadataImage& image, std::span<const ReportedLeader> leaders);

}  // namespace braid::broker

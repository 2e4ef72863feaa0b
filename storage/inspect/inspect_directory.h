#pragma once

#include <functional>
#include <string_view>

#include "storage/env/file_system.h"
#include "storage/inspect/inspect.h"

namespace braid::storage {

/// One pass of a command. It reads only through `view`, and may be called several times.
using InspectionPass = std::function<void(FileSystem& view, InspectOutput& out)>;

/// Runs a command on a read-only DirectoryView of the shard that `path` belongs to. This is the only place that decides
/// whether a finding is real or the effect of a running broker.
///
/// A finding is reported at once while the view is current, so a stopped directory takes one pass. Otherwise the
/// command runs again on a new view, and the finding is reported when it keeps recurring. Later passes skip the parts
/// (InspectOutput::begin_part) that are settled, and no row is shown twice. If the passes reach no conclusion, or rows
/// have been shown that a change may have cut short, a finding says so.
InspectSummary inspect_directory(FileSystem& files, std::string_view path, InspectFormat format, InspectSink& sink,
                                 const InspectionPass& pass);

}  // namespace braid::storage

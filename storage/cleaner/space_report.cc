#include "storage/cleaner/space_report.h"

namespace braid::storage {

SpaceReport report_space(const Survey& survey, std::span<const SharedFile> files) {
  SpaceReport report;
  for (const SharedFile& file : files) report.files[file.position].file = file;
  for (const SurveyedPartition& partition : survey) {
    SpaceReport::Topic& topic = report.topics[partition.topic_name];
    for (const Span& span : partition.spans) {
      topic.live_bytes += span.bytes;
      topic.dead_bytes += span.dead_bytes.value_or(0);
      if (span.place == Span::Place::kRelocated) topic.relocated_bytes += span.bytes;
      const auto file = span.log_file ? report.files.find(*span.log_file) : report.files.end();
      if (file == report.files.end()) continue;
      file->second.live_bytes += span.bytes + span.framing_bytes;
      file->second.topics[partition.topic_name] += span.bytes + span.framing_bytes;
    }
  }
  for (const auto& [position, use] : report.files) {
    if (use.file.active) continue;
    for (const auto& [name, bytes] : use.topics) report.topics[name].pinned_bytes += use.dead_bytes();
  }
  return report;
}

}  // namespace braid::storage

#include "broker/partition/remote/writers.h"

#include "broker/partition/remote/limits.h"

namespace braid::broker {

std::vector<UploadId> find_suspects(std::span<const UploadId> manifests, const UploadId& committed,
                                    const RemoteWriters& writers) {
  std::vector<UploadId> suspects;
  for (const UploadId& each : manifests) {
    if (each == committed || each.writer == kRestoreWriter) continue;
    const RemoteWriter* const writer = writers.find(each.writer).get();
    if (writer != nullptr && writer->trust == RemoteWriter::Trust::kAdopted) continue;
    if (writer == nullptr || each.sequence - 1 > committed.sequence) suspects.push_back(each);
    if (suspects.size() == kSuspectManifestsMax) break;
  }
  return suspects;
}

std::vector<UploadId> accuse_writer(UploadId upload, const RemoteWriters& writers) {
  upload.sequence = INT64_MAX;
  return find_suspects({&upload, 1}, {}, writers);
}

}  // namespace braid::broker

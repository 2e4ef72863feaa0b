#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/partition/remote/remote_folders.h"
#include "broker/partition/remote/remote_state.h"

/// The keys of a bucket, relative to the prefix in its URL: docs/internals/formats/remote_manifest.md. Every folder
/// ends in a slash.
namespace braid::broker {

/// Manifests have a folder of their own, so that a short listing finds them.
std::string manifests_folder(std::string_view partition_folder);

/// What the last part of a key in a partition's folder says.
struct ObjectName {
  enum class Kind : std::uint8_t { kRecords, kPage, kManifest };

  Kind kind = Kind::kRecords;
  UploadId upload = {};
  storage::Offset begin = {};  // these three are 0 for a manifest
  storage::Offset end = {};
  std::uint8_t level = 0;  // above 0 for a page

  bool operator==(const ObjectName&) const = default;
};

std::string key_in_folder(std::string_view folder, const ObjectName& name);
std::string manifest_key(std::string_view folder, const UploadId& upload);
/// Takes a whole key or its last part. Returns nothing unless key_in_folder() would write exactly this name.
std::optional<ObjectName> parse_object_name(std::string_view key);

}  // namespace braid::broker

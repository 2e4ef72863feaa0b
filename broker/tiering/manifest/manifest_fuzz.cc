// Manifests and object names from a bucket. The CRC is renewed, so that mutated manifests get past that check.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/tiering/manifest/manifest.h"
#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/writer.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using braid::protocol::check;
  const braid::protocol::ByteView given = std::as_bytes(std::span(data, size));
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto name = braid::broker::parse_object_name(text))
    check(braid::broker::parse_object_name(key_in_folder("folder/", *name)) == name,
          "a name is read as it was written");

  braid::protocol::Bytes bytes(size + sizeof(std::uint32_t));
  braid::protocol::Writer out(bytes);
  out.bytes(given);
  out.u32(braid::protocol::crc32c(given));
  if (const auto manifest = braid::broker::decode_manifest(bytes))
    check(braid::broker::decode_manifest(encode_manifest(*manifest)) == manifest,
          "a manifest is read as it was written");
  return 0;
}

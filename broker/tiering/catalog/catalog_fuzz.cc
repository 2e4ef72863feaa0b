// The files of a catalog. The CRC is renewed, so that mutated files get past that check.
#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/tiering/catalog/catalog_format.h"
#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/writer.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::broker;
  using braid::protocol::check;
  const braid::protocol::ByteView given = std::as_bytes(std::span(data, size));
  braid::protocol::Bytes bytes(size + sizeof(std::uint32_t));
  braid::protocol::Writer out(bytes);
  out.bytes(given);
  out.u32(braid::protocol::crc32c(given));
  if (const auto topics = decode_saved_topics(bytes))
    check(decode_saved_topics(encode_saved_topics(*topics)) == topics, "topics are read as they were written");
  if (const auto groups = decode_saved_groups(bytes))
    check(decode_saved_groups(encode_saved_groups(*groups)) == groups, "groups are read as they were written");
  if (const auto restore = decode_saved_restore(bytes))
    check(decode_saved_restore(encode_saved_restore(*restore)) == restore, "a restore is read as it was written");
  return 0;
}

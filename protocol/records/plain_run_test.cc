// The run is the quick way to read records; read_record_shape() is the one that decides. Whatever the run passes must
// be what the other reads.
#include "protocol/records/plain_run.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <utility>

#include "protocol/records/record_cursor.h"
#include "protocol/records/record_shape.h"
#include "protocol/testing/test_batches.h"

namespace braid::protocol::plain_run_test {
namespace {

/// The run as the exact reader sees it: as many records as `run` has.
PlainRun read_exactly(ByteView bytes, const PlainRun& run) {
  PlainRun exact{.begin = run.begin, .end = run.begin};
  RecordCursor in(bytes);
  for (; exact.end < run.end; ++exact.end) {
    const auto length = static_cast<std::size_t>(in.varint());
    RecordCursor record(in.rest().first(std::min(length, in.remaining())));
    const RecordShape shape = read_record_shape(record);
    EXPECT_TRUE(well_formed(record) && shape.header_count == 0 && shape.attributes == 0) << exact.end;
    EXPECT_EQ(shape.offset_delta, exact.end);
    EXPECT_GE(shape.timestamp_delta, kPlainTimestampDeltaMin);
    in.skip(length);
    if (exact.end == run.begin || shape.timestamp_delta > exact.timestamp_delta_max) {
      exact.latest = exact.end;
      exact.timestamp_delta_max = shape.timestamp_delta;
    }
    exact.null_key |= shape.key_bytes == kNullLength;
  }
  EXPECT_TRUE(in.ok());
  exact.size_bytes = in.position();
  return exact;
}

void expect_as_exact(ByteView bytes, const PlainRun& run) {
  const PlainRun exact = read_exactly(bytes, run);
  EXPECT_EQ(run.size_bytes, exact.size_bytes);
  EXPECT_EQ(run.null_key, exact.null_key);
  if (run.empty()) return;
  EXPECT_EQ(run.timestamp_delta_max, exact.timestamp_delta_max);
  EXPECT_EQ(run.latest, exact.latest);
}

/// A record without headers; each part may be null, empty, or a few hundred bytes long, its time as far from the
/// batch's as two bytes tell.
std::string random_record(std::mt19937& random, std::int32_t offset_delta) {
  const auto field = [&] {
    const auto bytes = static_cast<std::int64_t>(random() % 4 == 0 ? random() % 300 : random() % 4) - 1;
    return varint_text(bytes) + std::string(static_cast<std::size_t>(std::max<std::int64_t>(bytes, 0)), 'x');
  };
  LooseRecord record{.timestamp_delta = varint_text(static_cast<std::int64_t>(random() % 16'384) - 8'192),
                     .offset_delta = varint_text(offset_delta),
                     .headers = varint_text(0)};
  record.key = field();
  record.value = field();
  return record.framed();
}

TEST(PlainRun, CoversRecordsWithoutHeadersToTheLastFewBytes) {
  std::mt19937 random(1);
  std::string body;
  constexpr std::int32_t kCount = 1'000;
  for (std::int32_t i = 0; i < kCount; ++i) body += random_record(random, i);
  body += std::string(100, '\0');  // so that no record is the last
  const PlainRun run = read_plain_run(as_bytes(body), 0, kCount);
  EXPECT_EQ(run.end, kCount);
  expect_as_exact(as_bytes(body), run);
}

TEST(PlainRun, StopsBeforeARecordThatIsNotPlain) {
  const std::string none = varint_text(0);
  const std::string second = varint_text(1);
  const std::pair<const char*, LooseRecord> others[] = {
      {"headers", {.offset_delta = second}},
      {"attributes", {.attributes = "\1", .offset_delta = second, .headers = none}},
      {"a timestamp of three bytes", {.timestamp_delta = varint_text(-8'193), .offset_delta = second, .headers = none}},
      {"an offset delta again", {.offset_delta = none, .headers = none}},
  };
  for (const auto& [name, other] : others) {
    const std::string body = LooseRecord{.headers = none}.framed() + other.framed() + std::string(100, '\0');
    EXPECT_EQ(read_plain_run(as_bytes(body), 0, 2).end, 1) << name;
  }
}

TEST(PlainRun, PassesNothingButWhatTheExactReaderPasses) {
  for (std::uint32_t seed = 0; seed < 20'000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::string body;
    for (std::int32_t i = 0; i < 8; ++i) body += random_record(random, i);
    for (std::uint32_t damaged = random() % 4; damaged > 0; --damaged) {
      body[random() % body.size()] = static_cast<char>(random());
    }
    body.resize(body.size() - random() % 4);
    // In memory of its own, so that reading past it is seen by AddressSanitizer.
    const Bytes bytes(as_bytes(body).begin(), as_bytes(body).end());
    expect_as_exact(bytes, read_plain_run(bytes, 0, 8));
    if (HasFailure()) return;
  }
}

}  // namespace
}  // namespace braid::protocol::plain_run_test

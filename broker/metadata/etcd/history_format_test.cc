#include "broker/metadata/etcd/history_format.h"

#include <gtest/gtest.h>

#include "broker/metadata/stored_metadata.h"
#include "protocol/records/record_batch_builder.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::history_format_test {

std::string documented(const std::string& document, std::string_view fence) {
  std::string bytes;
  for (const auto& line : protocol::hex_examples(document, fence)) bytes += protocol::as_text(line.bytes);
  return bytes;
}

TEST(HistoryFormat, AnEntryAndItsHeadMatchTheDocument) {
  const std::string payload = encode_history_payload(std::vector<MetadataRecord>{record_of_producer_ids(1000)});
  const std::string value = encode_history_value(
      {2, 0x1122334455667788, protocol::uuid_from_halves(7, 1), history_hash(0, payload), 0, payload});
  EXPECT_EQ(value, documented("docs/internals/formats/etcd.md", "hex entry"));
  EXPECT_EQ(std::vector{encode_history_head({"example", {0, 2, history_hash(0x1122334455667788, value)}})},
            protocol::example_lines("docs/internals/formats/etcd.md", "text head"));
}

TEST(HistoryFormat, OnlyACanonicalHeadIsAccepted) {
  EXPECT_EQ(decode_history_head("braid-1 0 2 00000000000000ff a b")->cluster_id, "a b");
  for (const char* head :
       {"", "hello", "braid-2 0 2 00000000000000ff a", "braid-1 0 2 ff a", "braid-1 0 -2 00000000000000ff a"})
    EXPECT_TRUE(decode_history_head(head).has_error()) << head;
}

void replay_in_single_batches(StoredMetadata& stored, std::span<const StoredMetadataRecord> records) {
  protocol::Compressor compressor;
  for (const StoredMetadataRecord& record : records) {
    const protocol::NewRecord one{.timestamp = 0,
                                  .key = protocol::as_bytes(record.key),
                                  .value = protocol::ByteView(record.value),
                                  .headers = {}};
    const auto batch = protocol::build_batch({}, std::span(&one, 1), compressor, 1024);
    ASSERT_TRUE(stored.replay(protocol::RecordBatch(*batch)).has_value());
  }
}

TEST(HistoryFormat, AFrameOfTheLocalCopyCountsOnlyWhenItIsComplete) {
  const ClusterMembership member{3, protocol::uuid_from_halves(7, 1), {0, 2, 0x1122334455667788}, 5};
  const auto frame = frame_metadata({record_of_producer_ids(1000)}, MetadataExtent::kSnapshot, member);
  EXPECT_EQ(protocol::as_text(frame.back().value), documented("docs/internals/formats/etcd.md", "hex membership"));
  for (std::size_t count = 0; count <= frame.size(); ++count) {
    StoredMetadata stored{MetadataState{Config()}};
    replay_in_single_batches(stored, frame_metadata({record_of_cluster("old")}, MetadataExtent::kUpdate, std::nullopt));
    replay_in_single_batches(stored, std::span(frame).first(count));
    const bool complete = count == frame.size();
    EXPECT_EQ(stored.membership().has_value(), complete);
    replay_in_single_batches(stored, frame_metadata({}, MetadataExtent::kUpdate, member));
    EXPECT_EQ(stored.state().next_producer_id(), complete ? 1000 : 0);
    EXPECT_EQ(stored.state().cluster_id().empty(), complete);
  }
}

}  // namespace braid::broker::history_format_test

#include "broker/tiering/catalog/catalog.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "broker/testing/memory_object_store.h"
#include "broker/tiering/manifest/object_keys.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::catalog_test {
namespace {

const protocol::Uuid kFirst = protocol::uuid_from_halves(0, 1);
const protocol::Uuid kSecond = protocol::uuid_from_halves(0, 2);

SavedTopics topics_named(const std::string& name) {
  return {"c/1", 4096, {{"retention.ms", "5"}}, {{kFirst, name, kSecond, 3, 2, {{"tag.header", "t"}}}}};
}

CatalogSection offsets_section(std::int64_t offset, std::int32_t epoch) {
  return {7,
          {0, storage::LeaderEpoch{epoch}, 9, static_cast<std::uint64_t>(offset), 1000 - offset},
          encode_saved_groups({{"g", {{kFirst, 0, offset, ""}}}})};
}

class CatalogTest : public testing::Test {
 protected:
  ObjectResult<> save(const CatalogSection& section, const protocol::Uuid& store_id = kFirst) {
    const std::string folder = store_folder("c/1", store_id);
    TRY(const std::vector<CatalogFile> listed, list_catalog(store, folder));
    return save_catalog_sections(store, folder, listed, {section});
  }
  void save_topics(const std::string& name, std::int64_t time_ms, const protocol::Uuid& store_id = kFirst) {
    const CatalogSection section{
        kTopicsSection, {.writer = 9, .time_ms = time_ms}, encode_saved_topics(topics_named(name))};
    ASSERT_TRUE(save(section, store_id).has_value());
  }
  ObjectResult<std::vector<Catalog>> load() {
    return load_catalogs(store, cluster_folder("c/1"), CatalogParts::kTopicsAndOffsets);
  }
  std::int64_t loaded_offset() { return load()->at(0).groups.at(0).offsets.at(0).offset; }

  MemoryObjectStore store;
};

TEST_F(CatalogTest, OffsetsMatchTheDocument) {
  protocol::Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/remote_catalog.md", "hex offsets"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  const std::vector<SavedGroup> groups{{"g", {{kFirst, 3, 42, "m"}}}};
  EXPECT_EQ(encode_saved_groups(groups), documented);
  EXPECT_EQ(decode_saved_groups(documented), groups);
}

TEST_F(CatalogTest, ShareGroupsHaveSectionsOfTheirOwn) {
  save_topics("t", 1);
  CatalogSection shares = offsets_section(2, 0);
  shares.section = share_section(shares.section);
  ASSERT_TRUE(save(offsets_section(1, 0)).has_value() && save(shares).has_value());
  EXPECT_EQ(store.bucket().keys(store_folder("c/1", kFirst) + "shares-7/").size(), 1U);
  const std::vector<SavedGroup> groups = load()->at(0).groups;
  ASSERT_EQ(groups.size(), 2U);
  for (const SavedGroup& group : groups) EXPECT_EQ(group.is_share, group.offsets.at(0).offset == 2);
}

TEST_F(CatalogTest, EveryDamagedOrShortenedFileIsRefused) {
  const SavedRestore restore{"c", kFirst, kSecond, "t", kSecond, kFirst, {{1, 2, 3, 4, 5}}};
  EXPECT_EQ(decode_saved_restore(encode_saved_restore(restore)), restore);
  const protocol::Bytes whole = encode_saved_topics(topics_named("t"));
  EXPECT_EQ(decode_saved_topics(whole), topics_named("t"));
  EXPECT_FALSE(decode_saved_groups(whole));
  for (std::size_t at = 0; at < whole.size(); ++at) {
    protocol::Bytes damaged = whole;
    damaged[at] ^= std::byte{1};
    EXPECT_FALSE(decode_saved_topics(damaged)) << at;
    EXPECT_FALSE(decode_saved_topics(protocol::ByteView(whole).first(at))) << at;
  }
}

TEST_F(CatalogTest, ASectionNeverGoesBackThroughFaultsAndABackwardClock) {
  save_topics("t", 1);
  ASSERT_TRUE(save(offsets_section(0, 0)).has_value());
  std::mt19937 random(47);  // NOLINT(bugprone-random-generator-seed): the test is deterministic
  std::int64_t confirmed = 0;
  for (std::int64_t offset = 1; offset < 500; ++offset) {
    store.bucket().set_fault_plan([&](ObjectCall /*call*/, const std::string& /*key*/) {
      return random() % 3 != 0 ? ObjectFault::kNone : static_cast<ObjectFault>(1 + random() % 3);
    });
    // Each attempt is in a later epoch, as when the coordinator moves.
    if (save(offsets_section(offset, static_cast<std::int32_t>(offset))).has_value()) confirmed = offset;
    store.bucket().set_fault_plan({});
    if (random() % 4 == 0) store.bucket().deliver_late_calls();
    ASSERT_GE(loaded_offset(), confirmed);
  }
  store.bucket().deliver_late_calls();
  ASSERT_TRUE(save(offsets_section(500, 0)).has_value());
  EXPECT_EQ(loaded_offset(), 500);
  EXPECT_EQ(store.bucket().keys().size(), 2U);
  EXPECT_EQ(store.bucket().counts().conflicting_puts, 0U);
}

TEST_F(CatalogTest, AnEmptySectionIsStoredOnlyToReplaceAnother) {
  save_topics("t", 1);
  const CatalogSection empty{7, {.writer = 9}, encode_saved_groups({}), true};
  ASSERT_TRUE(save(empty).has_value());
  EXPECT_EQ(store.bucket().keys().size(), 1U);
  ASSERT_TRUE(save(offsets_section(5, 0)).has_value());
  ASSERT_TRUE(save(empty).has_value());
  EXPECT_TRUE(load()->at(0).groups.empty());
}

TEST_F(CatalogTest, AClusterIdThatIsUsedAgainHasTwoCatalogs) {
  save_topics("old", 1);
  save_topics("new", 2, kSecond);
  const std::vector<Catalog> catalogs = *load();
  ASSERT_EQ(catalogs.size(), 2U);
  EXPECT_EQ(catalogs[0].saved, topics_named("new"));
  EXPECT_EQ(catalogs[1].saved, topics_named("old"));
}

TEST_F(CatalogTest, DamageNamesItsKeyAndDamagedOffsetsLeaveTheTopicsReadable) {
  save_topics("t", 1);
  ASSERT_TRUE(save(offsets_section(5, 0)).has_value());
  const std::vector<std::string> keys = store.bucket().keys();
  store.bucket().damage(keys.at(0), 8);
  EXPECT_NE(load()->at(0).unreadable_offsets.at(0).find(keys[0]), std::string::npos);
  store.bucket().damage(keys.at(1), 8);
  EXPECT_EQ(load().error().key, keys[1]);
}

}  // namespace
}  // namespace braid::broker::catalog_test

// The contract of every back end. compat-tests/tiering runs it on S3 servers, by naming a properties file in
// BRAID_OBJECT_STORE.
#include "broker/tiering/store/object_store.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>

#include "broker/config/config.h"
#include "broker/config/config_file.h"
#include "broker/runtime/random_uuid.h"
#include "broker/testing/memory_object_store.h"
#include "broker/testing/test_objects.h"
#include "storage/env/split_mix.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::broker::object_store_test {

using Keys = std::vector<std::string>;

Outcome<std::shared_ptr<ObjectStore>> open_url(const std::string& url) {
  Config config;
  config.set({"remote.storage.url", url, ConfigOrigin::kFile, {}});
  return open_object_store(config);
}

class ObjectStoreContract : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    Outcome<std::shared_ptr<ObjectStore>> opened = std::make_shared<MemoryObjectStore>();
    if (GetParam() == "directory") opened = open_url("file://" + directory.path());
    if (GetParam() == "configured") {
      const char* const path = std::getenv("BRAID_OBJECT_STORE");
      if (path == nullptr) FAIL() << "BRAID_OBJECT_STORE is not set";
      opened = open_object_store(load_config({load_config_file(path).entries, {}, {}}).config);
    }
    ASSERT_TRUE(opened.has_value()) << opened.error().message;
    store = *opened;
    ASSERT_NE(store, nullptr);
  }

  std::string put(const std::string& name, std::string_view content) {
    return object_outcome(put_object(*store, root + name, protocol::as_bytes(content)));
  }

  std::string part(const std::string& name, ObjectRange range) {
    const ObjectResult<ObjectPart> got = store->get(root + name, range);
    if (got.has_error()) return object_outcome(got);
    return std::string(protocol::as_text(got->bytes)) + " of " + std::to_string(got->object_bytes);
  }

  /// Folders first, and each object with its size.
  Keys listed(const std::string& folder, bool recursive = true) {
    const ObjectResult<ObjectPage> all = list_objects(*store, {root + folder, recursive}, 10'000);
    if (all.has_error()) return {all.error().message};
    Keys names;
    for (const std::string& each : all->folders) names.push_back(each.substr(root.size()));
    for (const ListedObject& each : all->objects)
      names.push_back(each.key.substr(root.size()) + " " + std::to_string(each.size_bytes));
    return names;
  }

  std::string remove(Keys names) {
    for (std::string& name : names) name.insert(0, root);
    return object_outcome(store->remove(names));
  }

  storage::TemporaryDirectory directory;
  const std::string root = protocol::to_text(random_uuid()) + "/";
  std::shared_ptr<ObjectStore> store;
};

TEST_P(ObjectStoreContract, ARangeEndsWhereTheObjectEnds) {
  ASSERT_EQ(put("a", "0123456789"), "ok");
  EXPECT_EQ(part("a", {0, 10}), "0123456789 of 10");
  EXPECT_EQ(part("a", {3, 1}), "3 of 10");
  EXPECT_EQ(part("a", {7, 100}), "789 of 10");
  EXPECT_EQ(part("a", {9, UINT64_MAX}), "9 of 10");
  EXPECT_EQ(part("a", {10, 1}), " of 10");
  EXPECT_EQ(part("a", {UINT64_MAX, UINT64_MAX}), " of 10");
  EXPECT_EQ(object_outcome(get_object(*store, root + "a", 9)),
            "rejected: cannot read object '" + root + "a': it has 10 bytes, but at most 9 are expected");
}

TEST_P(ObjectStoreContract, AnObjectMayBeEmptyOrLookLikeAnError) {
  const std::string error = "<Error><Code>NoSuchKey</Code></Error>";
  ASSERT_EQ(put("empty", ""), "ok");
  ASSERT_EQ(put("error", error), "ok");
  EXPECT_EQ(part("empty", {0, 5}), " of 0");
  EXPECT_EQ(part("empty", {2, 5}), " of 0");
  EXPECT_EQ(object_text(*store, root + "error"), error);
}

TEST_P(ObjectStoreContract, AMissingObjectIsNamed) {
  ASSERT_EQ(put("folder/a", "x"), "ok");
  for (const std::string name : {"b", "folder", "folder/b", "other/b"})
    EXPECT_EQ(part(name, {0, 1}), "not_found: cannot read object '" + root + name + "': it does not exist");
}

TEST_P(ObjectStoreContract, APutReplacesTheWholeObject) {
  ASSERT_EQ(put("a", "the longer one"), "ok");
  ASSERT_EQ(put("a", "short"), "ok");
  EXPECT_EQ(object_text(*store, root + "a"), "short");
}

TEST_P(ObjectStoreContract, ALargeObjectIsStreamedInPiecesOfAnySize) {
  storage::SplitMix random(1);
  std::string content(1'500'001, ' ');
  for (char& c : content) c = static_cast<char>(random.next());
  for (const std::size_t piece_bytes : {std::size_t{1009}, content.size()}) {
    TextObjectSource source(content, piece_bytes);
    const std::string name = std::to_string(piece_bytes);
    ASSERT_EQ(object_outcome(store->put(root + name, source)), "ok");
    EXPECT_TRUE(object_text(*store, root + name) == content);
    EXPECT_TRUE(part(name, {700'000, 600'000}) == content.substr(700'000, 600'000) + " of 1500001");
  }
}

TEST_P(ObjectStoreContract, AFailedSourceLeavesTheOldObject) {
  ASSERT_EQ(put("a", "old"), "ok");
  TextObjectSource failing("some new content");
  failing.fails_at = 8;
  EXPECT_EQ(object_outcome(store->put(root + "a", failing)),
            "source: cannot write object '" + root + "a': the log is unreadable");
  for (const std::uint64_t announced : {3U, 30U}) {
    TextObjectSource wrong("some new content");
    wrong.announced_bytes = announced;
    EXPECT_EQ(object_outcome(store->put(root + "a", wrong)),
              "source: cannot write object '" + root + "a': the content does not have the announced size");
  }
  EXPECT_EQ(listed(""), Keys{"a 3"});
}

TEST_P(ObjectStoreContract, KeysMayHaveAnyPrintableCharacter) {
  const Keys names{"a b+c=d&e/f%20g?h#i", "j<k>l\"m'n;o", "p~q*r(s)!$,:@[]"};
  for (const std::string& name : names) ASSERT_EQ(put(name, "xy"), "ok");
  for (const std::string& name : names) EXPECT_EQ(object_text(*store, root + name), "xy");
  EXPECT_EQ(listed(""), (Keys{names[0] + " 2", names[1] + " 2", names[2] + " 2"}));
  EXPECT_EQ(listed("a b+c=d&e/"), Keys{names[0] + " 2"});
  ASSERT_EQ(remove(names), "ok");
  EXPECT_EQ(listed(""), Keys{});
}

TEST_P(ObjectStoreContract, KeysCannotLeaveTheStore) {
  for (const std::string& name :
       Keys{"../a", "a/../b", "/a", "a/", "", ".a", "a\nb", "\xc3\xa4", std::string(201, 'a')}) {
    EXPECT_TRUE(put(name, "x").starts_with("rejected")) << name;
    EXPECT_TRUE(part(name, {0, 1}).starts_with("rejected")) << name;
    EXPECT_TRUE(remove({name}).starts_with("rejected")) << name;
  }
  EXPECT_TRUE(object_outcome(store->list({.prefix = "../"})).starts_with("rejected"));
}

TEST_P(ObjectStoreContract, AListingHasEitherAllKeysOrOneLevel) {
  for (const std::string name : {"a/1", "a/b/2", "a-1/3", "c"}) ASSERT_EQ(put(name, name), "ok");
  EXPECT_EQ(listed(""), (Keys{"a-1/3 5", "a/1 3", "a/b/2 5", "c 1"}));
  EXPECT_EQ(listed("", false), (Keys{"a-1/", "a/", "c 1"}));
  EXPECT_EQ(listed("a/", false), (Keys{"a/b/", "a/1 3"}));
  EXPECT_EQ(listed("missing/"), Keys{});
}

TEST_P(ObjectStoreContract, RemovalIgnoresMissingObjectsAndLeavesNoFolders) {
  for (const std::string name : {"a/b/1", "a/b/2", "c/3"}) ASSERT_EQ(put(name, "x"), "ok");
  EXPECT_EQ(remove({}), "ok");
  EXPECT_EQ(remove({"missing"}), "ok");
  Keys many{"a/b/1"};
  for (int i = 0; i < 1000; ++i) many.push_back("a/missing" + std::to_string(i));
  many.emplace_back("a/b/2");
  EXPECT_EQ(remove(many), "ok");
  EXPECT_EQ(listed("", false), Keys{"c/"});
}

TEST_P(ObjectStoreContract, ThreadsWriteAndRemoveInTheSameFolder) {
  std::vector<std::jthread> threads;
  for (const std::string name : {"a/b/1", "a/b/2", "a/b/3"}) {
    threads.emplace_back([this, name] {
      for (int round = 0; round < 4; ++round) {
        EXPECT_EQ(put(name, name), "ok");
        EXPECT_EQ(object_text(*store, root + name), name);
        EXPECT_EQ(remove({name}), "ok");
      }
    });
  }
  threads.clear();
  EXPECT_EQ(listed(""), Keys{});
}

TEST_P(ObjectStoreContract, AProbeLeavesNothing) {
  EXPECT_EQ(object_outcome(probe_object_store(*store, root)), "ok");
  EXPECT_EQ(listed(""), Keys{});
}

TEST_P(ObjectStoreContract, EveryCallFailsAfterCancellation) {
  store->cancel();
  for (const std::string& outcome : {put("a", "x"), part("a", {0, 1}), remove({"a"}), object_outcome(store->list({}))})
    EXPECT_TRUE(outcome.starts_with("cancelled")) << outcome;
}

/// It writes more than a page of objects, which takes seconds on a real disk or server.
class ObjectStoreScale : public ObjectStoreContract {};

TEST_P(ObjectStoreScale, AListingContinuesOverPages) {
  Keys names;
  for (int i = 1000; i < 2100; ++i) names.push_back(std::to_string(i) + "/a+b");
  for (const std::string& name : names) ASSERT_EQ(put(name, ""), "ok");
  EXPECT_EQ(listed("").size(), names.size());
  EXPECT_EQ(listed("", false).size(), names.size());
  EXPECT_FALSE(list_objects(*store, {root}, names.size() - 1).has_value());
  ASSERT_EQ(remove(names), "ok");
  EXPECT_EQ(listed(""), Keys{});
}

Keys back_ends(Keys own) { return std::getenv("BRAID_OBJECT_STORE") != nullptr ? Keys{"configured"} : std::move(own); }
std::string back_end_name(const testing::TestParamInfo<std::string>& each) { return each.param; }

INSTANTIATE_TEST_SUITE_P(BackEnds, ObjectStoreContract, testing::ValuesIn(back_ends({"memory", "directory"})),
                         back_end_name);
INSTANTIATE_TEST_SUITE_P(BackEnds, ObjectStoreScale, testing::ValuesIn(back_ends({"memory"})), back_end_name);

TEST(ObjectStoreUrl, WithoutAUrlThereIsNoStore) { EXPECT_EQ(*open_object_store(Config()), nullptr); }

TEST(ObjectStoreUrl, AWrongUrlIsNamedWithoutItsPassword) {
  for (const std::string url : {"/data/bucket", "file://data", "gs://bucket", "https://bucket"})
    EXPECT_EQ(open_url(url).error().message,
              "remote.storage.url=" + url + ": must be s3://BUCKET/PREFIX or file:///PATH");
  for (const std::string url : {"s3://id:hu/sh@bucket", "s3://bucket?secret-access-key=hu/sh", "gs://b/p?key=hu/sh"}) {
    const std::string message = open_url(url).error().message;
    EXPECT_TRUE(message.starts_with("remote.storage.url: the URL must not contain '@' or '?'")) << message;
    EXPECT_EQ(message.find("hu/sh"), std::string::npos);
  }
}

TEST(ObjectStoreUrl, ADirectoryMayBeWrittenAsPythonAndJavaWriteIt) {
  const storage::TemporaryDirectory parent;
  ASSERT_TRUE(std::filesystem::create_directory(parent.path() + "/a b%"));
  for (const std::string& url : Keys{"file://" + parent.path() + "/a%20b%25", "file:" + parent.path() + "/a%20b%25/",
                                     "FILE://" + parent.path() + "/a b%"})
    EXPECT_EQ(object_outcome(probe_object_store(**open_url(url), "a/")), "ok") << url;
}

TEST(ObjectStoreUrl, AMissingDirectoryIsNotCreatedAndIsFoundLater) {
  const storage::TemporaryDirectory parent;
  const std::string path = parent.path() + "/bucket";
  const std::shared_ptr<ObjectStore> store = *open_url("file://" + path);
  EXPECT_EQ(object_text(*store, "a"), "<bucket>");
  EXPECT_EQ(
      object_outcome(probe_object_store(*store, "a/")),
      "bucket: cannot write object 'a/probe': the directory of file://" + path + " does not exist; create or mount it");
  ASSERT_TRUE(std::filesystem::create_directory(path));
  EXPECT_EQ(object_outcome(probe_object_store(*store, "a/")), "ok");
}

TEST(RestoreStore, ReadsAnotherStoreAndNeverChangesIt) {
  const storage::TemporaryDirectory directory;
  const std::string url = "file://" + directory.path();
  ASSERT_TRUE(put_object(**open_url(url), "a", protocol::as_bytes("x")).has_value());
  Config config;
  config.set({"remote.storage.url", url + "/own", ConfigOrigin::kFile, {}});
  EXPECT_EQ(*open_restore_store(config), nullptr);
  config.set({"remote.restore.url", url, ConfigOrigin::kFile, {}});
  const std::shared_ptr<ObjectStore> store = *open_restore_store(config);
  EXPECT_TRUE(object_outcome(put_object(*store, "a", {})).ends_with("is read-only"));
  EXPECT_TRUE(object_outcome(store->remove(Keys{"a"})).ends_with("is read-only"));
  EXPECT_EQ(object_text(*store, "a"), "x");
}

TEST(RestoreStore, DoesNotMixAccessKeysAndNamesItsOwnConfiguration) {
  Config config;
  config.set({"remote.storage.s3.secret.access.key", "own", ConfigOrigin::kFile, {}});
  config.set({"remote.restore.url", "s3://bucket", ConfigOrigin::kFile, {}});
  config.set({"remote.restore.s3.endpoint", "http://127.0.0.1:1", ConfigOrigin::kFile, {}});
  config.set({"remote.restore.s3.access.key.id", "other", ConfigOrigin::kFile, {}});
  EXPECT_EQ(open_restore_store(config).error().message,
            "set both remote.restore.s3.access.key.id and remote.restore.s3.secret.access.key, or neither");
}

}  // namespace braid::broker::object_store_test

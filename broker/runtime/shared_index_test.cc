#include "broker/runtime/shared_index.h"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace braid::broker::shared_index_test {
namespace {

struct Named {
  int name = 0;
  int value = 0;
};
struct ByName {
  using Key = int;
  static Key key(const Named& named) { return named.name; }
  static bool less(Key a, Key b) { return a < b; }
};
using Index = SharedIndex<Named, ByName>;
using Model = std::map<int, int>;

void expect_same(const Index& index, const Model& model, int names) {
  ASSERT_EQ(index.size(), model.size());
  auto expected = model.begin();
  for (const Index::Pointer& each : index) {
    ASSERT_EQ(each->name, expected->first);
    ASSERT_EQ(each->value, expected->second);
    ++expected;
  }
  ASSERT_EQ(expected, model.end());
  for (int name = -1; name <= names; ++name) {
    const auto found = model.find(name);
    ASSERT_EQ(index.find(name) != nullptr, found != model.end()) << name;
    const auto next = model.lower_bound(name);
    const auto from = index.from(name);
    ASSERT_EQ(from == index.end(), next == model.end()) << name;
    if (next != model.end()) {
      ASSERT_EQ((*from)->name, next->first);
    }
  }
}

TEST(SharedIndex, IsAMapOfWhichCopiesStayAsTheyWere) {
  for (const int names : {3, 200, 2'000}) {
    std::mt19937 random(7);
    Index index;
    Model model;
    for (int round = 0; round < 20; ++round) {
      const Index copy = index;
      const Model copied = model;
      for (int i = 0; i < names; ++i) {
        const int name = static_cast<int>(random() % static_cast<unsigned>(names));
        if (random() % 3 == 0) {
          index.erase(name);
          model.erase(name);
        } else {
          index.put(std::make_shared<Named>(Named{name, i}));
          model.insert_or_assign(name, i);
        }
      }
      expect_same(copy, copied, names);
    }
    expect_same(index, model, names);
    for (int name = 0; name < names; ++name) index.erase(name);
    expect_same(index, {}, names);
  }
}

TEST(SharedIndex, ListsTheChangesSinceACopy) {
  for (const int names : {3, 200, 2'000}) {
    std::mt19937 random(7);
    Index index;
    for (int round = 0; round < 20; ++round) {
      const Index copy = index;
      for (int i = 0; i < (round % 4 == 0 ? names : 3); ++i) {
        const int name = static_cast<int>(random() % static_cast<unsigned>(names));
        index.erase(name);
        if (random() % 3 != 0) index.put(std::make_shared<Named>(Named{name, i}));
      }
      std::vector<std::pair<const Named*, const Named*>> expected;
      for (int name = 0; name < names; ++name)
        if (copy.find(name) != index.find(name)) expected.emplace_back(copy.find(name).get(), index.find(name).get());
      std::vector<std::pair<const Named*, const Named*>> listed;
      index.for_each_change(copy, [&](const Named* before, const Named* after) { listed.emplace_back(before, after); });
      ASSERT_EQ(listed, expected) << names << " names, round " << round;
    }
  }
}

struct CountingOrder {
  using Key = int;
  static Key key(int number) { return number; }
  static bool less(Key a, Key b) {
    ++comparisons;
    return a < b;
  }
  static inline int comparisons = 0;
};

TEST(SharedIndex, FindsAChangeWithoutComparingTheSharedValues) {
  SharedIndex<int, CountingOrder> index;
  for (int number = 0; number < 10'000; ++number) index.put(std::make_shared<int>(number));
  const auto copy = index;
  index.erase(5'000);
  CountingOrder::comparisons = 0;
  int changes = 0;
  index.for_each_change(copy, [&](const int* /*before*/, const int* /*after*/) { ++changes; });
  EXPECT_EQ(changes, 1);
  EXPECT_LT(CountingOrder::comparisons, 100);
}

struct ByNumber {
  using Key = int;
  static Key key(int number) { return number; }
  static bool less(Key a, Key b) { return a < b; }
};

TEST(SharedIndex, ADeepTreeCanBeEmptiedWithoutChangingItsCopy) {
  constexpr int kCount = 40'000;  // four levels
  constexpr int kStride = 7919;   // coprime to kCount, so it visits every number
  SharedIndex<int, ByNumber> index;
  for (int i = 0; i < kCount; ++i) index.put(std::make_shared<const int>(i * kStride % kCount));
  const auto copy = index;
  for (int i = 0; i < kCount; ++i) {
    ASSERT_EQ(**index.from(i - 1), i);
    index.erase(i);
  }
  EXPECT_TRUE(index.begin() == index.end());
  int expected = 0;
  for (const auto& number : copy) ASSERT_EQ(*number, expected++);
  EXPECT_EQ(expected, kCount);
}

}  // namespace
}  // namespace braid::broker::shared_index_test

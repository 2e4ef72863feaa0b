#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <type_traits>
#include <utility>

#include "protocol/base/uuid.h"

namespace braid::broker {

/// Hashes keys that a client chooses. It is seeded by the process's address layout, so that no fixed request makes its
/// keys collide. A key is an integer, enumerator, text, id or pair of keys.
struct RequestHash {
  template <class... Parts>
  std::size_t operator()(const Parts&... parts) const {
    std::uint64_t state = reinterpret_cast<std::uintptr_t>(&kSeed);
    ((state = add(state, parts)), ...);
    return state;
  }

 private:
  static constexpr char kSeed = 0;

  template <class Number>
    requires std::is_integral_v<Number> || std::is_enum_v<Number>
  static std::uint64_t add(std::uint64_t state, Number number) {
    __extension__ using Wide = unsigned __int128;
    const Wide product = static_cast<Wide>(state + static_cast<std::uint64_t>(number)) * 0x9E3779B97F4A7C15U;
    return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64U);
  }
  static std::uint64_t add(std::uint64_t state, std::string_view text) {
    state = add(state, text.size());
    for (std::size_t at = 0; at < text.size(); at += sizeof(std::uint64_t)) {
      std::uint64_t word = 0;
      std::memcpy(&word, text.data() + at, std::min(sizeof word, text.size() - at));
      state = add(state, word);
    }
    return state;
  }
  static std::uint64_t add(std::uint64_t state, const protocol::Uuid& id) {
    return add(state, std::string_view(reinterpret_cast<const char*>(id.bytes.data()), id.bytes.size()));
  }
  template <class First, class Second>
  static std::uint64_t add(std::uint64_t state, const std::pair<First, Second>& pair) {
    return add(add(state, pair.first), pair.second);
  }
};

/// For the elements of a request's array. With a million of them, a tree takes seconds.
template <class Key>
using RequestSet = boost::unordered_flat_set<Key, RequestHash>;
template <class Key, class Value>
using RequestMap = boost::unordered_flat_map<Key, Value, RequestHash>;

}  // namespace braid::broker

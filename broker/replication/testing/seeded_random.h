#pragma once

#include <cstddef>
#include <cstdint>
#include <random>

namespace braid::broker {

/// The simulation's only source of chance. It avoids the standard distributions, which differ between libraries.
class SeededRandom {
 public:
  explicit SeededRandom(std::uint64_t seed) : engine_(seed) {}

  /// A number from `first` to `last`, both inclusive.
  template <class Integer>
  Integer between(Integer first, Integer last) {
    return first + static_cast<Integer>(((engine_() >> 32) * static_cast<std::uint64_t>(last - first + 1)) >> 32);
  }
  bool percent(int chance) { return between(0, 99) < chance; }
  auto& pick(auto& values) { return values[between<std::size_t>(0, values.size() - 1)]; }

 private:
  std::mt19937_64 engine_;
};

}  // namespace braid::broker

#include "tools/rebalance/plan/leader_leveling.h"

#include <map>
#include <optional>
#include <utility>

namespace braid::rebalance {
namespace {

/// The brokers as a graph, with an edge from the leader of each partition to its other brokers. Handing over one
/// partition on each edge of a path changes the counts only at its two ends.
class LeaderGraph {
 public:
  LeaderGraph(std::vector<std::int64_t> counts, std::vector<LeaderChoice>& choices)
      : counts_(std::move(counts)), choices_(choices), edges_(counts_.size()) {
    for (std::size_t choice = 0; choice < choices_.size(); ++choice) add_edges(choice);
  }

  /// A highest broker that has no path to a lower one never gets one, because later paths avoid all that it reaches.
  void run() {
    std::vector<bool> finished(counts_.size());
    while (true) {
      std::optional<std::size_t> highest;
      for (std::size_t each = 0; each < counts_.size(); ++each)
        if (!finished[each] && (!highest || counts_[each] > counts_[*highest])) highest = each;
      if (!highest) return;
      finished[*highest] = !relieve(*highest);
    }
  }

 private:
  void add_edges(std::size_t choice) {
    const std::size_t leader = choices_[choice].leader;
    for (const std::size_t other : choices_[choice].brokers)
      if (other != leader) edges_[leader][other].push_back(choice);
  }

  bool relieve(std::size_t from) {
    std::vector<std::optional<std::size_t>> entered_by(counts_.size());
    std::vector<std::size_t> reached{from};
    std::size_t lowest = from;
    for (std::size_t next = 0; next < reached.size() && counts_[from] - counts_[lowest] < 2; ++next) {
      const std::size_t via = reached[next];
      for (auto& [to, edge] : edges_[via]) {
        while (!edge.empty() && choices_[edge.back()].leader != via) edge.pop_back();
        if (edge.empty() || to == from || entered_by[to]) continue;
        entered_by[to] = edge.back();
        reached.push_back(to);
        if (counts_[to] < counts_[lowest]) lowest = to;
      }
    }
    if (counts_[from] - counts_[lowest] < 2) return false;
    --counts_[from];
    ++counts_[lowest];
    for (std::size_t to = lowest; to != from;) {
      const std::size_t choice = *entered_by[to];
      std::swap(choices_[choice].leader, to);
      add_edges(choice);
    }
    return true;
  }

  std::vector<std::int64_t> counts_;
  std::vector<LeaderChoice>& choices_;
  std::vector<std::map<std::size_t, std::vector<std::size_t>>> edges_;  // outdated choices are dropped when met
};

}  // namespace

void level_leaders(std::vector<std::int64_t> counts, std::vector<LeaderChoice>& choices) {
  LeaderGraph(std::move(counts), choices).run();
}

}  // namespace braid::rebalance

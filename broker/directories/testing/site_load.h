#pragma once

#include <set>
#include <thread>
#include <vector>

#include "broker/directories/testing/clients/simulated_producer.h"
#include "broker/directories/testing/simulated_site.h"

namespace braid::broker {

/// The clients of a site, each on a thread of its own. They run until this object is destroyed.
class SiteLoad {
 public:
  /// Starts the groups, and a consumer that watches the log starts. The site must outlive this object.
  explicit SiteLoad(SimulatedSite& site);
  ~SiteLoad();
  SiteLoad(const SiteLoad&) = delete;
  SiteLoad& operator=(const SiteLoad&) = delete;

  /// The partitions must outlive this object.
  void add_producer(SimulatedProducer::Kind kind, const std::set<NamedPartition>& partitions);
  /// An operator who moves and reads partitions. With `changes_topics`, the operator also creates and deletes topics.
  void add_operator(bool changes_topics);
  /// In a storm, the groups commit megabytes in a second, which stands for days of ordinary commits.
  void set_commit_storm(bool is_on) { has_commit_storm_ = is_on; }

 private:
  void commit();
  void watch_log_starts();
  void administer(bool changes_topics);

  SimulatedSite& site_;
  bool is_wanted_ = true;
  bool has_commit_storm_ = false;
  std::vector<std::thread> clients_;
};

}  // namespace braid::broker

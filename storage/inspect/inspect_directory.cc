#include "storage/inspect/inspect_directory.h"

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/inspect/directory_view.h"
#include "storage/inspect/limits.h"
#include "storage/inspect/log_source.h"
#include "storage/inspect/read_only_files.h"

namespace braid::storage {
namespace {

/// Stands between the passes of a command and its sink. A finding that is not confirmed yet is a suspect.
class PassFilter final : public InspectSink {
 public:
  PassFilter(InspectFormat format, InspectSink& sink) : format_(format), sink_(sink) {}

  /// Returns true if no further pass is needed.
  bool run(DirectoryView& view, const InspectionPass& pass, bool is_last);
  InspectSummary finish();

  bool row(std::string_view line) override;
  bool finding(const InspectFinding& finding) override;
  void note(std::string_view line) override;
  void progress(std::string_view line) override { sink_.progress(line); }
  bool begin_part(std::string_view name) override;
  bool is_suspect(std::string_view part) const override { return suspect_parts_.contains(part); }

 private:
  enum class Rows {
    kHeld,       // until the pass succeeds, a finding is reported, or there are too many
    kDiscarded,  // the pass has a suspect, so a later one will show them
    kShown,
    kMuted,  // an earlier pass has shown them
  };
  struct HeldLine {
    std::string text;
    bool is_note = false;
  };

  struct Sightings {
    int count = 0;  // of consecutive passes that made the finding, not counting those that did not reach its part
    std::string part;
  };

  void hold(std::string_view line, bool is_note);
  void show_held();
  void suspect(const InspectFinding& finding);
  void report(const InspectFinding& finding);

  const InspectFormat format_;
  InspectSink& sink_;
  InspectSummary summary_;
  bool wants_more_ = true;
  std::set<std::string, std::less<>> settled_parts_;
  std::set<std::string, std::less<>> suspect_parts_;
  std::map<std::string, Sightings> earlier_sightings_;  // by finding, up to the previous pass
  std::int64_t unexplained_gaps_ = 0;                   // suspects among the shown rows, less those confirmed since

  // These describe the running pass.
  DirectoryView* view_ = nullptr;
  bool is_last_ = false;
  bool mutes_notes_ = false;
  bool has_rows_ = false;
  Rows rows_ = Rows::kHeld;
  std::vector<HeldLine> held_;
  std::size_t held_bytes_ = 0;
  std::string part_;
  std::map<std::string, Sightings> sightings_;
  std::optional<InspectFinding> first_suspect_;
};

bool PassFilter::run(DirectoryView& view, const InspectionPass& pass, bool is_last) {
  if (rows_ == Rows::kDiscarded && has_rows_) settled_parts_.clear();  // their rows are still to be shown
  rows_ = rows_ == Rows::kShown || rows_ == Rows::kMuted ? Rows::kMuted : Rows::kHeld;
  view_ = &view;
  is_last_ = is_last;
  mutes_notes_ = rows_ == Rows::kMuted || !settled_parts_.empty();
  has_rows_ = false;
  part_.clear();
  for (auto& [key, seen] : earlier_sightings_)
    if (is_suspect(seen.part) && sightings_.size() < kRememberedFindingsMax) sightings_.emplace(key, std::move(seen));
  earlier_sightings_ = std::exchange(sightings_, {});
  first_suspect_.reset();

  InspectOutput out(format_, *this);
  pass(view, out);
  show_held();
  if (rows_ == Rows::kShown) summary_.rows = out.summary().rows;
  view_ = nullptr;
  return !first_suspect_ || !wants_more_;
}

InspectSummary PassFilter::finish() {
  if (first_suspect_) {
    first_suspect_->what = "the directory kept changing, so this could not be confirmed: " + first_suspect_->what +
                           "; run the command again, or on a stopped broker";
    report(*first_suspect_);
  } else if (unexplained_gaps_ > 0) {
    report({.what = "the broker changed files while they were listed, so rows may be missing; run the command again"});
  }
  return summary_;
}

bool PassFilter::row(std::string_view line) {
  has_rows_ = true;
  if (rows_ == Rows::kShown) wants_more_ = wants_more_ && sink_.row(line);
  if (rows_ == Rows::kHeld) hold(line, false);
  return wants_more_;
}

void PassFilter::note(std::string_view line) {
  if (mutes_notes_ || (rows_ == Rows::kDiscarded && has_rows_)) return;
  if (held_.empty()) return sink_.note(line);
  hold(line, true);
}

void PassFilter::hold(std::string_view line, bool is_note) {
  held_.push_back({std::string(line), is_note});
  held_bytes_ += line.size() + 1;
  if (held_bytes_ > kHeldOutputBytesMax) show_held();
}

void PassFilter::show_held() {
  if (held_.empty()) return;
  rows_ = Rows::kShown;
  held_bytes_ = 0;
  for (const HeldLine& line : std::exchange(held_, {})) {
    if (line.is_note) {
      sink_.note(line.text);
    } else {
      wants_more_ = wants_more_ && sink_.row(line.text);
    }
  }
}

bool PassFilter::finding(const InspectFinding& finding) {
  std::string key = finding_line(InspectFormat::kText, finding);
  // Races for different files must not confirm each other.
  if (finding.what.ends_with(file_error(ENOENT).message())) key += view_->last_missing();
  const auto earlier = earlier_sightings_.find(key);
  int sightings = earlier == earlier_sightings_.end() ? 1 : earlier->second.count + 1;
  const bool was_reported = sightings > kPassesToConfirm;
  if (sightings < kPassesToConfirm && !finding.is_final && !view_->is_current()) {
    suspect(finding);
  } else if (!was_reported) {
    sightings = kPassesToConfirm;
    if (rows_ == Rows::kMuted) --unexplained_gaps_;
    show_held();
    report(finding);
  }
  if (sightings_.size() < kRememberedFindingsMax) sightings_.emplace(std::move(key), Sightings{sightings, part_});
  return wants_more_;
}

void PassFilter::suspect(const InspectFinding& finding) {
  if (!first_suspect_) first_suspect_ = finding;
  if (settled_parts_.erase(part_) > 0) suspect_parts_.insert(part_);
  if (rows_ == Rows::kShown) ++unexplained_gaps_;
  if (rows_ != Rows::kHeld || is_last_) return;
  rows_ = Rows::kDiscarded;
  held_.clear();
  held_bytes_ = 0;
}

void PassFilter::report(const InspectFinding& finding) {
  ++summary_.findings;
  wants_more_ = wants_more_ && sink_.finding(finding);
}

/// A part counts as settled from its beginning until it has a suspect.
bool PassFilter::begin_part(std::string_view name) {
  const bool is_new = settled_parts_.emplace(name).second;
  part_ = is_new ? name : std::string_view();
  suspect_parts_.erase(part_);
  return is_new;
}

}  // namespace

InspectSummary inspect_directory(FileSystem& files, std::string_view path, InspectFormat format, InspectSink& sink,
                                 const InspectionPass& pass) {
  ReadOnlyFiles read_only(files, "");
  SilentSink silent;  // the command reports a path that leads to no shard, if it needs one
  InspectOutput unused(format, silent);
  const std::optional<InspectedPlace> place = find_place(read_only, path, unused);
  PassFilter filter(format, sink);
  for (int count = 1; count <= kInspectionPassesMax; ++count) {
    DirectoryView view(read_only, place ? place->shard : std::string(path));
    if (filter.run(view, pass, count == kInspectionPassesMax)) break;
  }
  return filter.finish();
}

}  // namespace braid::storage

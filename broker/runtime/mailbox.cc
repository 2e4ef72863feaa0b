#include "broker/runtime/mailbox.h"

#include <algorithm>

#include "broker/runtime/client_account.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/turn_meter.h"

namespace braid::broker {
namespace {

/// The loop that this thread runs, and the mailboxes that it has posted to in the current turn.
struct MailSender {
  boost::asio::io_context* loop = nullptr;
  std::vector<Mailbox*> unwoken;
};

MailSender& mail_sender() {
  thread_local MailSender sender;
  return sender;
}

}  // namespace

void Mailbox::run_loop(boost::asio::io_context& loop, TurnMeter* meter) {
  MailSender& sender = mail_sender();
  sender.loop = &loop;
  if (meter == nullptr) {
    loop.run();
  } else {
    meter->start();
    while (loop.run_one() > 0) meter->turn_ended();
  }
  sender = {};
}

void Mailbox::post(Job job) {
  MailSender& sender = mail_sender();
  const bool is_own_loop = sender.loop == &get_io_context();
  const bool defers_wake = sender.loop != nullptr && !is_own_loop;
  if (defers_wake && sender.unwoken.empty()) {
    post_to(*sender.loop, [] {
      std::vector<Mailbox*>& unwoken = mail_sender().unwoken;
      for (Mailbox* const mailbox : unwoken) mailbox->wake();
      unwoken.clear();
    });
  }
  // A loop that is awake may take the job at once. The charge may queue a slice, so it follows the deferred wake.
  if (!is_own_loop) WorkScope::flush();
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  if (!defers_wake) return wake();
  if (std::ranges::find(sender.unwoken, this) == sender.unwoken.end()) sender.unwoken.push_back(this);
}

void Mailbox::wake() {
  {
    const std::lock_guard lock(mutex_);
    if (jobs_.empty() || std::exchange(woken_, true)) return;
  }
  post_to(get_io_context(), [this] { run_jobs(); });
}

void Mailbox::run_jobs() {
  {
    const std::lock_guard lock(mutex_);
    running_.swap(jobs_);
    woken_ = false;
  }
  for (Job& queued : running_) {
    Job job = std::move(queued);  // releases its captures before the next job runs
    job();
  }
  running_.clear();
}

void Mailbox::shutdown() {
  std::vector<Job> dropped;  // destroyed without the mutex
  const std::lock_guard lock(mutex_);
  dropped.swap(jobs_);
}

}  // namespace braid::broker

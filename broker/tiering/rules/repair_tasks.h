#pragma once

#include <functional>
#include "broker/tiering/rules/bucket_tasks.h"

namespace braid::broker {

/// Reads the committed manifest and the plan's objects. After each object it asks `has_time` whether to go on. It fails
/// if the store does, and reports a missing or damaged object in its result. It blocks.
ObjectResult<CheckResult> run_check(const BucketPlace& place, const CheckPlan& plan,
                                    const std::function<bool()>& has_time);

/// Uploads lost records again, and stores a manifest of the same range as the committed one. If that one is lost, its
/// list is rebuilt from the objects. `uploader_up_to` returns an uploader for a range with the given end. It blocks.
///
/// It fails if the local log lacks some of the lost records, because only the operator may give those up.
ObjectResult<UpdateResult> run_repair(const BucketPlace& place, const UpdatePlan& plan, const UploadId& upload,
                                      const std::function<ObjectUploader(storage::Offset)>& uploader_up_to);

}  // namespace braid::broker

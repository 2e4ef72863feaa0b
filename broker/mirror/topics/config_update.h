#pragma once

#include "broker/metadata/image.h"
#include "broker/mirror/topics/topic_configs.h"
#include "broker/partition/mirror_state.h"

namespace braid::broker {

struct MirrorConfigUpdate {
  TopicConfigPlan plan;    // its configuration may be committed, even after an error
  MirrorError error = {};  // config_refused
};

/// Decides the next configuration of an existing mirror. If validate_topic() refuses the source's, none of it is
/// applied, and the copy's retention is switched off, so that a forced promotion cannot delete what the source keeps.
/// No I/O; any thread.
MirrorConfigUpdate decide_config_update(const MetadataImage& image, const TopicImage& topic,
                                        const client::TopicConfigs& source);

}  // namespace braid::broker

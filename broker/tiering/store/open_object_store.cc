#include "broker/tiering/store/object_store.h"

namespace braid::broker {

Outcome<std::shared_ptr<ObjectStore>> open_object_store(const Config& /*config*/) { return nullptr; }

}  // namespace braid::broker

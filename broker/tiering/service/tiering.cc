#include "broker/tiering/service/tiering.h"

#include "broker/tiering/service/tiering_status.h"
#include "broker/tiering/store/object_store.h"

namespace braid::broker {

Outcome<std::shared_ptr<ObjectStore>> open_tiered_storage(const Config& config) { return open_object_store(config); }

class Tiering::Service {
 public:
  std::shared_ptr<ObjectStore> store;
};

Tiering::Tiering(PartitionRegistry& /*registry*/, MetadataLog& /*metadata*/, const DirectorySet& /*directories*/,
                 std::shared_ptr<ObjectStore> store)
    : service_(std::make_unique<Service>(Service{std::move(store)})) {}

Tiering::~Tiering() = default;

void Tiering::start() {}

void Tiering::stop() {
  if (service_->store != nullptr) service_->store->cancel();
}

TieringStatus Tiering::status() const { return {}; }

}  // namespace braid::broker

#pragma once

/// Declarations for headers that only name these classes, so that a change to one of them recompiles less.
namespace braid::storage {

class LogStore;
class RelocatingStore;
class StoreThreads;

}  // namespace braid::storage

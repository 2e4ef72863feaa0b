# The programs behind ./dev, with their own tests. Nothing here is installed.
foreach(folder tidy bench comparison conformance runs volume website)
  add_subdirectory(${folder})
endforeach()

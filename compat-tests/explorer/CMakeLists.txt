# The explorer's API, and its pages in headless Chromium.
foreach(kind api browser cluster)
  braid_python_test(explorer.${kind} ${kind}_test.py)
endforeach()

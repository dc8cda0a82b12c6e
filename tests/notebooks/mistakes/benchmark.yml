1:
  - code: check_value_size(1000)
    says: System calls still dominate
  - code: check_value_size(20_000)
    says: Copying already dominates
  - code: check_value_size(9300)
    says: a speedup of 1.79
  - code: |
      check_value_size(7.5)
    says: System calls still dominate
    exhaustive: true
  - code: |
      check_value_size(4000)
    says: System calls still dominate
    exhaustive: true
  - code: |
      check_value_size(16_000)
    says: Copying already dominates
    exhaustive: true
  - code: |
      check_value_size(8000)
    right: true
    exhaustive: true
2:
  - code: check_depth(15)
    says: How many requests must be in flight
  - code: check_depth(155)
    says: A smaller depth will do
  - code: |
      check_depth(15.5)
    says: whole number
    exhaustive: true
  - code: |
      check_depth(32)
    says: A smaller depth will do
    exhaustive: true
  - code: |
      check_depth(8)
    says: How many requests must be in flight
    exhaustive: true
  - code: |
      check_depth(-(-5000 * 31 // 10_000))
    right: true
    exhaustive: true
3:
  - code: check_pool(2)
    says: the queue was still growing
  - code: check_pool(4)
    says: a smaller pool keeps up too
  - code: |
      check_pool(2.2)
    says: whole number
    exhaustive: true
  - code: |
      check_pool(22)
    says: a smaller pool keeps up too
    exhaustive: true
  - code: |
      check_pool(1)
    says: the queue was still growing
    exhaustive: true
  - code: |
      check_pool(int(4000 * 0.00055) + 1)
    right: true
    exhaustive: true

"""What the lessons' collapsed cells call: exercise checkers, figures, and their data.

There is a package for each chapter and a module for each lesson, so the lesson
`notebooks/03-sentinel/automatic-failover.ipynb` has `sentinel/automatic_failover.py`. A module's
`__all__` is exactly what its notebook imports. The package is internal, and belongs to the
notebooks of its own version.

A function takes what it needs from the notebook as arguments, such as the seed, a lab or one of the
reader's functions. Importing a module runs nothing.
"""

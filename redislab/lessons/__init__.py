"""What the lessons' collapsed cells call: exercise checkers, figures, and their data.

There is a package for each chapter and a module for each lesson, so the lesson
`notebooks/03-sentinel/automatic-failover.ipynb` has `sentinel/automatic_failover.py`. A module's
`__all__` is exactly what its notebook imports. Readers keep their copies of the notebooks, so those
names and their parameters keep working in later releases. Everything else is internal.

A function takes what it needs from the notebook as arguments, such as the seed, a lab or one of the
reader's functions. Importing a module runs nothing.
"""

"""Guesses the digit in each picture, then trains on it, and replies with its recent accuracy.

Given the name of a file, it saves the model there, and resumes from that file after a restart.
"""

import collections
import json
import os
import pickle
import sys

from sklearn.linear_model import SGDClassifier

KEPT_EVERY = 100
kept = sys.argv[1] if len(sys.argv) > 1 else None

if kept and os.path.exists(kept):
    with open(kept, "rb") as file:
        model, seen, lately = pickle.load(file)
    print(f"goes on after {seen} pictures", file=sys.stderr)
else:
    model, seen, lately = SGDClassifier(random_state=1), 0, collections.deque(maxlen=500)

for line in sys.stdin:
    picture = json.loads(line)
    pixels, digit = [[pixel / 16 for pixel in picture["pixels"]]], picture["digit"]
    if seen > 0:
        lately.append(int(model.predict(pixels)[0]) == digit)
    model.partial_fit(pixels, [digit], classes=range(10))
    seen += 1
    if kept and seen % KEPT_EVERY == 0:
        with open(kept + ".new", "wb") as file:
            pickle.dump((model, seen, lately), file)
        os.replace(kept + ".new", kept)
    print(json.dumps({"seen": seen, "known": sum(lately) / max(len(lately), 1)}), flush=True)

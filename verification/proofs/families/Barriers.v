(** Barriers: every partition has a copy of a shared state, and the entries of its own keys. *)
From Coq Require Import List Arith Bool Lia Permutation.
Import ListNotations.

(** A rare event computes the shared state from itself, and changes each entry by itself. A frequent event reads the shared
    state, and changes the entry of one key. A result is a function of the event, the shared state and at most one entry. *)
Inductive event (R A : Type) := Rare (r : R) | Frequent (key : nat) (a : A).
Arguments Rare {R A}.
Arguments Frequent {R A}.

Record steps (S E R A : Type) := {
  change : S -> R -> S;
  sweep : S -> R -> nat -> E -> E;
  access : S -> A -> nat -> E -> E }.

Definition step {S E R A} (f : steps S E R A) (s : S * (nat -> E)) (e : event R A) : S * (nat -> E) :=
  match e with
  | Rare r => (change _ _ _ _ f (fst s) r, fun k => sweep _ _ _ _ f (fst s) r k (snd s k))
  | Frequent key a => (fst s, fun k => if k =? key then access _ _ _ _ f (fst s) a k (snd s k) else snd s k)
  end.

Definition is_seen {R A} (owner : nat -> nat) (i : nat) (e : event R A) : bool :=
  match e with Rare _ => true | Frequent key _ => owner key =? i end.

Definition agrees {S E} (owner : nat -> nat) (i : nat) (copy whole : S * (nat -> E)) : Prop :=
  fst copy = fst whole /\ forall k, owner k = i -> snd copy k = snd whole k.

Lemma copies_agree {S E R A} (f : steps S E R A) owner i x : forall copy whole,
  agrees owner i copy whole ->
  agrees owner i (fold_left (step f) (filter (is_seen owner i) x) copy) (fold_left (step f) x whole).
Proof.
  induction x as [|[r|key a] x IH]; intros copy whole (HS & HE); simpl.
  - now split.
  - apply IH. split; simpl; [now rewrite HS|]. intros k K. now rewrite HS, HE.
  - destruct (Nat.eqb_spec (owner key) i) as [Y|N]; apply IH; (split; [exact HS|]); intros k K; simpl.
    + now rewrite HS, HE.
    + destruct (Nat.eqb_spec k key); [congruence|auto].
Qed.

(** [reached i v] is the time at which partition [i] reaches at least version [v], and [stable v] the time at which the last
    partition does. A version is the number of a rare event, or the value of a maximum. *)
Definition is_last (n : nat) (reached : nat -> nat -> nat) (stable : nat -> nat) : Prop :=
  (forall i v, i < n -> reached i v <= stable v) /\ (forall v w, v <= w -> stable v <= stable w).

(** A partition handles an event, and releases its results once its version is stable. *)
Record handling := { partition : nat; version : nat; handled : nat; released : nat }.

Definition is_held n (reached : nat -> nat -> nat) (stable : nat -> nat) (e : handling) : Prop :=
  partition e < n /\ handled e < reached (partition e) (S (version e)) /\
  handled e <= released e /\ stable (version e) <= released e.

(** The source handles the event at this time, and changes to version [v] at [stable v]. *)
Definition moment (stable : nat -> nat) (e : handling) : nat := Nat.max (handled e) (stable (version e)).

(** Accumulators, and aggregates of a table. Each frequent event, or each entry, contributes a value of a commutative monoid at the
    partition that owns it, and a rare event may reset the accumulator at all partitions. *)
Record monoid (M : Type) := {
  neutral : M;
  merge : M -> M -> M;
  merge_assoc : forall a b c, merge a (merge b c) = merge (merge a b) c;
  merge_comm : forall a b, merge a b = merge b a;
  merge_neutral : forall a, merge neutral a = a }.

Definition merged {M} (m : monoid M) (parts : list M) : M := fold_right (merge _ m) (neutral _ m) parts.

(** A rare event says whether it resets the accumulator. *)
Definition accumulate {M} (m : monoid M) (total : M) (e : event bool M) : M :=
  match e with Rare true => neutral _ m | Rare false => total | Frequent _ a => merge _ m total a end.

Definition partial {M} (m : monoid M) (owner : nat -> nat) (x : list (event bool M)) (i : nat) : M :=
  fold_left (accumulate m) (filter (is_seen owner i) x) (neutral _ m).

Lemma merged_neutral {M} (m : monoid M) (parts : list nat) : merged m (map (fun _ => neutral _ m) parts) = neutral _ m.
Proof. induction parts; simpl; [reflexivity|]. now rewrite merge_neutral. Qed.

Lemma merged_one {M} (m : monoid M) (p : nat -> M) j a n : forall first,
  merged m (map (fun i => if j =? i then merge _ m (p i) a else p i) (seq first n)) =
  if (first <=? j) && (j <? first + n) then merge _ m (merged m (map p (seq first n))) a else merged m (map p (seq first n)).
Proof.
  induction n as [|n IH]; intros first; cbn [seq map merged fold_right].
  - destruct (Nat.leb_spec first j), (Nat.ltb_spec j (first + 0)); simpl; reflexivity || lia.
  - fold (merged m (map p (seq (S first) n))). unfold merged in IH at 1. rewrite IH.
    destruct (Nat.eqb_spec j first), (Nat.leb_spec first j), (Nat.leb_spec (S first) j),
      (Nat.ltb_spec j (first + S n)), (Nat.ltb_spec j (S first + n)); simpl; try reflexivity; try lia.
    + now rewrite <- !merge_assoc, (merge_comm _ m a).
    + apply merge_assoc.
Qed.

Lemma merged_any_order {M} (m : monoid M) (one other : list M) : Permutation one other -> merged m one = merged m other.
Proof.
  induction 1; simpl; try congruence. now rewrite !merge_assoc, (merge_comm _ m y).
Qed.

(** After the history [x], which ends at a rare event, the partial values of that version may arrive in any order. Their merge is
    the value that the source reads. *)
Theorem gather_behind_barrier {M} (m : monoid M) owner n x arrived :
  (forall key, owner key < n) -> Permutation arrived (map (partial m owner x) (seq 0 n)) ->
  merged m arrived = fold_left (accumulate m) x (neutral _ m).
Proof.
  intros O P. rewrite (merged_any_order m _ _ P). clear P.
  induction x as [|e x IH] using rev_ind; [apply merged_neutral|].
  rewrite fold_left_app, <- IH.
  rewrite (map_ext _ (fun i => if is_seen owner i e then accumulate m (partial m owner x i) e else partial m owner x i)).
  - destruct e as [[|]|key a]; simpl; [apply merged_neutral|reflexivity|].
    rewrite merged_one. specialize (O key). simpl. now destruct (Nat.ltb_spec (owner key) n); [|lia].
  - intros i. unfold partial. rewrite filter_app, fold_left_app. simpl. now destruct (is_seen owner i e).
Qed.

Definition sum : monoid nat := Build_monoid nat 0 Nat.add Nat.add_assoc Nat.add_comm Nat.add_0_l.

(** Partial values of different versions may add up to a value that the source never has: here 10, between 0, 1 and 11. *)
Theorem counter_mixed_versions :
  let x := [Rare false; Frequent 0 1; Frequent 1 10; Rare false] in
  let at_version k i := partial sum (fun key => key) (firstn k x) i in
  forall k, merged sum [at_version 1 0; at_version 4 1] <> fold_left (accumulate sum) (firstn k x) 0.
Proof. intros x at_version k. do 5 (destruct k as [|k]; [discriminate|]). discriminate. Qed.

(** A function of a partial value is no partial value. Neither is a minimum whose default is not the neutral element. *)
Theorem counter_partial_use : merged sum [1 / 2; 1 / 2] <> merged sum [1; 1] / 2 /\ Nat.min (hd 0 []) (hd 0 [5]) <> hd 0 [5].
Proof. split; discriminate. Qed.

(** First, after any history of the source, each partition has the shared state and its own entries, so it computes the same
    results. Second, the moments form such a history: each lies between arrival and result, and between the change to its
    version and the next one, and those of one partition keep their order. Ties are ordered by version, then as handled. Third, the
    partial values of one version merge to the value of the source. *)
(** rule: split-behind-barrier *)
(** kind: refines *)
(** statement: step(frequent, rare) => hold(step at each partition of (at(L, d, frequent), at(L, replicated, rare))) *)
(** condition: frequent events only read the shared state, access the entries of one key, and add to accumulators; rare events have one order, compute the shared state from itself, change each entry by itself, and only emit accumulators and aggregates of entries, whose parts are merged for each version; or the shared state is a maximum; each result is held until all partitions have the state that it depends on *)
(** needs: none *)
Theorem split_behind_barrier {T E R A} (f : steps T E R A) init owner n reached stable :
  (forall i x, agrees owner i (fold_left (step f) (filter (is_seen owner i) x) init) (fold_left (step f) x init)) /\
  (is_last n reached stable -> forall e, is_held n reached stable e ->
    handled e <= moment stable e <= released e /\
    stable (version e) <= moment stable e <= stable (S (version e)) /\
    forall later, handled e <= handled later -> version e <= version later -> moment stable e <= moment stable later) /\
  (forall M (m : monoid M) x arrived, (forall key, owner key < n) -> Permutation arrived (map (partial m owner x) (seq 0 n)) ->
    merged m arrived = fold_left (accumulate m) x (neutral _ m)).
Proof.
  split; [|split].
  - intros i x. now apply copies_agree.
  - intros (L & M) e (P & B & H & R0). unfold moment.
    pose proof (L _ (S (version e)) P). pose proof (M (version e) (S (version e))).
    repeat split; try lia. intros later T0 V. pose proof (M _ _ V). lia.
  - intros M m x arrived. apply gather_behind_barrier.
Qed.

(** An event that is handled after a result has been released never reads an older version. *)
Theorem no_stale_read n reached stable first second :
  is_last n reached stable -> is_held n reached stable first -> is_held n reached stable second ->
  released first <= handled second -> version first <= version second.
Proof.
  intros (L & M) (_ & _ & _ & R) (P & B & _) T.
  pose proof (L _ (S (version second)) P). pose proof (M (S (version second)) (version first)). lia.
Qed.

(** A cluster member sends its results to a receiver that reads a bag, and a crash may lose any of them. Whatever arrives of the
    partitions' results, in whichever order, can therefore arrive of the source's sequence. *)
Theorem member_results_as_bag {A} (written planned : list A) (arrives : A -> bool) :
  Permutation planned written -> Permutation (filter arrives planned) (filter arrives written).
Proof.
  induction 1; simpl; eauto using Permutation.
  - destruct (arrives x); auto.
  - destruct (arrives x), (arrives y); auto using perm_swap.
Qed.

(** A fold with an empty step has the same value at every partition, whichever elements it gets. *)
Theorem constant_fold {T A} (start : T) (x : list A) : fold_left (fun s _ => s) x start = start.
Proof. induction x; auto. Qed.

(** So has a constant function of any fold. Partitions can therefore disagree on a fold that only such functions read. *)
Theorem constant_map {T A B} (step : T -> A -> T) (start : T) (f : T -> B) (share whole : list A) :
  (forall s t, f s = f t) -> f (fold_left step share start) = f (fold_left step whole start).
Proof. auto. Qed.

(** A function that is not constant shows which elements a partition has. *)
Theorem counter_constant_map : exists share whole : list nat, incl share whole /\ length share <> length whole.
Proof. exists [0], [0; 1]. split; [intros a [<-|[]]; now left|discriminate]. Qed.

(** A sequencer sends the new events of two streams as one rare event. After any number of them, each half of the shared state is
    the fold of its own stream, in order. More streams nest in the second half. *)
Theorem sequenced_sources {S T A B} (f : S -> A -> S) (g : T -> B -> T) (packed : list (list A * list B)) : forall s t,
  fold_left (fun st p => (fold_left f (fst p) (fst st), fold_left g (snd p) (snd st))) packed (s, t) =
  (fold_left f (flat_map fst packed) s, fold_left g (flat_map snd packed) t).
Proof. induction packed as [|p rest IH]; intros s t; simpl; [reflexivity|]. now rewrite IH, !fold_left_app. Qed.

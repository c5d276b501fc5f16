(** Barriers: every partition has a copy of a shared state, and the entries of its own keys. *)
From Coq Require Import List Arith Lia Permutation.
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

(** First, after any history of the source, each partition has the shared state and its own entries, so it computes the same
    results. Second, the moments form such a history: each lies between arrival and result, and between the change to its
    version and the next one, and those of one partition keep their order. Ties are ordered by version, then as handled. *)
(** rule: split-behind-barrier *)
(** kind: refines *)
(** statement: hold(step at each partition of (at(L, d, frequent), at(L, replicated, rare))) refines step(frequent, rare) *)
(** condition: frequent events only read the shared state, and access the entries of one key; rare events have one order, compute the shared state from itself, and change each entry by itself; or the shared state is a maximum; each result is held until all partitions have the state that it depends on *)
(** needs: none *)
Theorem split_behind_barrier {T E R A} (f : steps T E R A) init owner n reached stable :
  (forall i x, agrees owner i (fold_left (step f) (filter (is_seen owner i) x) init) (fold_left (step f) x init)) /\
  (is_last n reached stable -> forall e, is_held n reached stable e ->
    handled e <= moment stable e <= released e /\
    stable (version e) <= moment stable e <= stable (S (version e)) /\
    forall later, handled e <= handled later -> version e <= version later -> moment stable e <= moment stable later).
Proof.
  split.
  - intros i x. now apply copies_agree.
  - intros (L & M) e (P & B & H & R0). unfold moment.
    pose proof (L _ (S (version e)) P). pose proof (M (version e) (S (version e))).
    repeat split; try lia. intros later T0 V. pose proof (M _ _ V). lia.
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

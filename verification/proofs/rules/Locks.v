(** The locking protocol of a scan whose steps access entries at several partitions.

    An event visits its keys in one fixed order. It locks each key but the last, and copies its entries. When the last key is free, the
    step runs on the copies, which then return and release their locks. The last key is never locked, because its partition runs the
    step atomically.

    Each move changes the entries and the lock of at most one key, so the model covers every assignment of keys to partitions. Messages
    are delivered in any order, and an event that waits for a lock is a message that cannot be delivered yet. *)
From Coq Require Import List Permutation Sorted Arith Lia.
From Suki Require Import History Shares Keyed.
Import ListNotations.
Set Implicit Arguments.

(** A finite list has no endless ascending chain, so a search that either succeeds or ascends must succeed. *)
Lemma ascent_ends {A} (before : A -> A -> Prop) (found : Prop) :
  (forall a, ~ before a a) -> (forall a b c, before a b -> before b c -> before a c) ->
  forall l, (forall a, In a l -> found \/ exists b, In b l /\ before a b) -> forall a, In a l -> found.
Proof.
  intros Irreflexive Transitive. induction l as [|a l IH]; intros H z Z; [easy|].
  destruct (H a) as [F|(b & [<-|I] & B)]; simpl; auto; [now destruct (Irreflexive a)|].
  apply IH with (a := b); auto. intros c J. destruct (H c) as [F|(d & [<-|K] & D)]; simpl; eauto.
Qed.

Lemma sorted_before {A} (before : A -> A -> Prop) l a b r : StronglySorted before (l ++ b :: r) -> In a l -> before a b.
Proof.
  induction l as [|c l IH]; simpl; intros H I; [easy|]. apply StronglySorted_inv in H as (H & F).
  destruct I as [->|I]; auto. rewrite Forall_forall in F. apply F, in_elt.
Qed.

Lemma in_front {A} (a : A) l : In a l -> exists rest, Permutation l (a :: rest).
Proof. intros I. apply in_split in I as (x & y & ->). exists (x ++ y). symmetry. apply Permutation_middle. Qed.

Section Locks.
  (** [E] is an event, [U] a result, and [V] all entries of all tables that belong to one key. *)
  Context {E U V : Type}.
  Notation table := (Code -> V).
  Context (step : table -> E -> table * list U) (keys : E -> list Code).

  (** The results of a step, and the new entries of its keys, depend only on the entries of its keys. *)
  Definition reads_listed := forall e t t', (forall k, In k (keys e) -> t k = t' k) ->
    snd (step t e) = snd (step t' e) /\ forall k, In k (keys e) -> fst (step t e) k = fst (step t' e) k.

  (** A step changes no other entry. *)
  Definition writes_listed := forall e t k, ~ In k (keys e) -> fst (step t e) k = t k.

  (** All events list their keys in one strict order. *)
  Definition ascending_keys := exists before : Code -> Code -> Prop,
    (forall a, ~ before a a) /\ (forall a b c, before a b -> before b c -> before a c) /\
    forall e, StronglySorted before (keys e).

  (** The table after a serial run. The results of that run are [scan step t x]. *)
  Definition serial (t : table) (x : list E) : table := fold_left (fun t e => fst (step t e)) x t.

  (** ** The protocol *)

  (** An event in flight, with the copies of the keys that it has locked and the keys that it has yet to visit. *)
  Record visit := Visit { event : E; copies : list (Code * V); ahead : list Code }.

  Record state := State {
    stored : table;
    locked : Code -> bool;
    visits : list visit;
    (** The entries that return to their partitions after a step. *)
    releases : list (Code * V);
    (** The events whose steps have run, in that order. No move depends on this field. *)
    executed : list E;
    emitted : list U }.

  Definition initial (t : table) (x : list E) := State t (fun _ => false) (map (fun e => Visit e [] (keys e)) x) [] [] [].

  (** In [move_run], [last] is the last key, or empty for an event without keys. The step sees the table [view], of which only the
      copies and the entries of the last key are specified: the other entries may be stale, or at another partition. *)
  Inductive move (c : state) : state -> Prop :=
  | move_lock e taken k next later others :
      Permutation (visits c) (Visit e taken (k :: next :: later) :: others) -> locked c k = false ->
      move c (State (stored c) (update (locked c) k true) (Visit e (taken ++ [(k, stored c k)]) (next :: later) :: others)
                (releases c) (executed c) (emitted c))
  | move_run e taken last others (view : table) :
      Permutation (visits c) (Visit e taken last :: others) -> length last <= 1 ->
      (forall k, In k last -> locked c k = false /\ view k = stored c k) -> (forall k v, In (k, v) taken -> view k = v) ->
      move c (State (fun k => if in_dec Nat.eq_dec k last then fst (step view e) k else stored c k) (locked c) others
                (map (fun k => (k, fst (step view e) k)) (map fst taken) ++ releases c)
                (executed c ++ [e]) (emitted c ++ snd (step view e)))
  | move_release k v others :
      Permutation (releases c) ((k, v) :: others) ->
      move c (State (update (stored c) k v) (update (locked c) k false) (visits c) others (executed c) (emitted c)).

  Inductive reachable (t : table) (x : list E) : state -> Prop :=
  | reachable_initial : reachable t x (initial t x)
  | reachable_move c c' : reachable t x c -> move c c' -> reachable t x c'.

  Definition finished (c : state) := visits c = [] /\ releases c = [].

  (** ** The invariant *)

  Definition in_flight (c : state) := flat_map copies (visits c) ++ releases c.

  (** Each locked key has exactly one copy in [flying], and no other key has one. The value that a key has in the serial table [now]
      is that of its copy if it is locked, and the stored one otherwise. *)
  Record represents (now store : table) (lock : Code -> bool) (flying : list (Code * V)) : Prop := {
    one_copy : NoDup (map fst flying);
    locked_copied : forall k, lock k = true <-> In k (map fst flying);
    copy_current : forall k v, In (k, v) flying -> now k = v;
    free_current : forall k, lock k = false -> now k = store k }.

  Definition on_course (w : visit) := keys (event w) = map fst (copies w) ++ ahead w.

  Record invariant (t : table) (x : list E) (c : state) : Prop := {
    each_event_once : Permutation (executed c ++ map event (visits c)) x;
    serial_results : emitted c = scan step t (executed c);
    visits_on_course : Forall on_course (visits c);
    serial_table : represents (serial t (executed c)) (stored c) (locked c) (in_flight c) }.

  Lemma represents_perm now store lock l l' : Permutation l l' -> represents now store lock l -> represents now store lock l'.
  Proof. intros P [N L C F]. split; auto; [now rewrite <- P | intros k; now rewrite <- P | intros k v; rewrite <- P; auto]. Qed.

  Lemma represents_lock now store lock l k : lock k = false -> represents now store lock l ->
    represents now store (update lock k true) ((k, store k) :: l).
  Proof.
    intros K [N L C F]. split; simpl; unfold update.
    - constructor; auto. rewrite <- L. congruence.
    - intros u. rewrite <- L. destruct (Nat.eqb_spec u k); intuition congruence.
    - intros u v [[= <- <-]|I]; auto.
    - intros u. destruct (u =? k); [discriminate|auto].
  Qed.

  Lemma represents_release now store lock l k v : represents now store lock ((k, v) :: l) ->
    represents now (update store k v) (update lock k false) l.
  Proof.
    intros [N L C F]. simpl in *. apply NoDup_cons_iff in N as (K & N). split; auto; unfold update; intros u.
    - destruct (Nat.eqb_spec u k) as [->|D]; [easy|]. rewrite L. intuition congruence.
    - destruct (Nat.eqb_spec u k) as [->|D]; auto.
  Qed.

  (** A step changes the serial table from [now] to [next], but only at its locked keys and at its last key. *)
  Lemma represents_run now next written store lock taken last l :
    (forall k, In k last -> lock k = false) ->
    (forall k, In k (map fst taken ++ last) -> next k = written k) ->
    (forall k, ~ In k (map fst taken ++ last) -> next k = now k) ->
    represents now store lock (taken ++ l) ->
    represents next (fun k => if in_dec Nat.eq_dec k last then written k else store k) lock
      (map (fun k => (k, written k)) (map fst taken) ++ l).
  Proof.
    intros Free Inside Outside [N L C F].
    assert (K : map fst (map (fun k => (k, written k)) (map fst taken) ++ l) = map fst (taken ++ l))
      by now rewrite !map_app, !map_map.
    split; rewrite ?K; auto; rewrite map_app in *.
    - intros k v I. apply in_app_or in I as [I|I].
      + apply in_map_iff in I as (u & [= -> <-] & I). auto with datatypes.
      + pose proof (in_map fst _ _ I) as J. simpl in J. rewrite Outside; auto with datatypes.
        intros M. apply in_app_or in M as [M|M].
        * apply in_split in J as (a & b & J). rewrite J, app_assoc in N. apply NoDup_remove_2 in N.
          rewrite !in_app_iff in N. tauto.
        * apply Free in M. rewrite (proj2 (L k)) in M by auto with datatypes. discriminate.
    - intros k M. destruct (in_dec Nat.eq_dec k last) as [I|I]; auto with datatypes. rewrite Outside; auto.
      intros J. apply in_app_or in J as [J|J]; auto. rewrite (proj2 (L k)) in M by auto with datatypes. discriminate.
  Qed.

  Lemma scan_snoc x e : forall t, scan step t (x ++ [e]) = scan step t x ++ snd (step (serial t x) e).
  Proof. unfold scan. induction x as [|a x IH]; simpl; intros t; [apply app_nil_r|]. now rewrite IH, app_assoc. Qed.

  Lemma serial_snoc t x e : serial t (x ++ [e]) = fst (step (serial t x) e).
  Proof. apply fold_left_app. Qed.

  Lemma in_flight_front c w others : Permutation (visits c) (w :: others) ->
    Permutation (in_flight c) (copies w ++ flat_map copies others ++ releases c).
  Proof. intros P. unfold in_flight. rewrite (perm_flat_map copies P). simpl. now rewrite app_assoc. Qed.

  Lemma invariant_initial t x : invariant t x (initial t x).
  Proof.
    split; simpl; auto.
    - now rewrite map_map, map_id.
    - apply Forall_map, Forall_forall. now intros e _.
    - replace (in_flight (initial t x)) with (@nil (Code * V)) by (induction x; auto). split; simpl; try easy. constructor.
  Qed.

  Lemma invariant_move t x c c' : reads_listed -> writes_listed -> invariant t x c -> move c c' -> invariant t x c'.
  Proof.
    intros Reads Writes [Once Results Course Table] [e taken k next later others P K|e taken last others view P _ K T|k v others P].
    - rewrite P in Once, Course. apply Forall_cons_iff in Course as (W & Course). split; simpl; auto.
      + constructor; auto. unfold on_course in *. simpl in *. now rewrite map_app, <- app_assoc.
      + apply (represents_perm (in_flight_front c P)), (represents_lock k K) in Table. revert Table. apply represents_perm.
        unfold in_flight. simpl. rewrite <- !app_assoc. apply Permutation_middle.
    - rewrite P in Once, Course. apply Forall_cons_iff in Course as (W & Course). unfold on_course in W.
      apply (represents_perm (in_flight_front c P)) in Table. simpl in *.
      destruct (Reads e (serial t (executed c)) view) as (Out & Entries).
      { rewrite W. intros k I. apply in_app_or in I as [I|I].
        - apply in_map_iff in I as ([u v] & <- & I). simpl. rewrite (T u v I). apply (copy_current Table). auto with datatypes.
        - destruct (K k I) as (F & ->). now apply (free_current Table). }
      split; simpl; auto.
      + now rewrite <- app_assoc.
      + now rewrite scan_snoc, Results, Out.
      + rewrite serial_snoc. eapply represents_perm; [apply Permutation_app_swap_app|].
        apply represents_run with (now := serial t (executed c)); rewrite <- ?W; auto. intros k I. now apply K.
    - split; simpl; auto. apply represents_release. revert Table. apply represents_perm. unfold in_flight. simpl.
      rewrite P. symmetry. apply Permutation_middle.
  Qed.

  Lemma invariant_reachable t x c : reads_listed -> writes_listed -> reachable t x c -> invariant t x c.
  Proof. intros Reads Writes. induction 1; eauto using invariant_initial, invariant_move. Qed.

  (** ** Progress *)

  (** An event can move, unless its next key is locked. *)
  Lemma moves_or_waits t x c w : invariant t x c -> In w (visits c) ->
    (exists c', move c c') \/ exists k later, ahead w = k :: later /\ locked c k = true.
  Proof.
    intros [_ _ _ Table] I. apply in_front in I as (others & P). apply (represents_perm (in_flight_front c P)) in Table.
    destruct w as [e taken rest]. simpl in *.
    assert (Run : length rest <= 1 -> (forall k, In k rest -> locked c k = false) -> exists c', move c c').
    { intros L F. eexists. apply (move_run c (serial t (executed c)) P L).
      - intros k I. split; auto. apply (free_current Table); auto.
      - intros k v I. apply (copy_current Table). auto with datatypes. }
    destruct rest as [|k later]; [left; apply Run; simpl; [lia|easy]|].
    destruct (locked c k) eqn:K; [right; eauto|left]. destruct later as [|next later].
    - apply Run; auto. now intros u [<-|[]].
    - eexists. exact (move_lock c P K).
  Qed.

  (** The holder of a lock can move, or waits for a greater key. *)
  Lemma no_deadlock t x c : ascending_keys -> invariant t x c -> finished c \/ exists c', move c c'.
  Proof.
    intros (before & Irreflexive & Transitive & Sorted) H. destruct (releases c) as [|[k v] others] eqn:R.
    2: { right. eexists. apply move_release. now rewrite R. }
    destruct (visits c) as [|w others] eqn:W; [now left|right].
    pose proof (locked_copied (serial_table H)) as L.
    destruct (moves_or_waits w H) as [M|(k & _ & _ & K)]; [rewrite W; now left|exact M|].
    apply (ascent_ends before) with (l := map fst (in_flight c)) (a := k); auto; [|now apply L].
    intros a I. apply in_map_iff in I as (copy & <- & I). unfold in_flight in I. rewrite R, app_nil_r in I.
    apply in_flat_map in I as (holder & I & J). destruct (moves_or_waits holder H I) as [M|(b & later & A & B)]; auto.
    right. exists b. split; [now apply L|]. specialize (Sorted (event holder)).
    rewrite (proj1 (Forall_forall _ _) (visits_on_course H) holder I), A in Sorted.
    eapply sorted_before; eauto using in_map.
  Qed.

  (** An upper bound on the number of remaining moves. *)
  Definition work (c : state) :=
    list_sum (map (fun w => 1 + length (copies w) + 2 * length (ahead w)) (visits c)) + length (releases c).

  (** Every run is finite, so without a deadlock every event runs, whatever the schedule. *)
  Theorem locks_terminate c c' : move c c' -> work c' < work c.
  Proof.
    unfold work. intros [e taken k next later others P _|e taken last others view P _ _ _|k v others P].
    1, 2: rewrite (Permutation_list_sum (Permutation_map _ P)); simpl; rewrite app_length, ?map_length; simpl; lia.
    rewrite (Permutation_length P). simpl. lia.
  Qed.

  (** ** The rule *)

  (** At every moment, the results and all unlocked entries are those of the source, if the events arrive there in the order in which
      their steps have run. The source may choose that order, because its input is a bag. Some move is possible until all events have
      run and all locks are released. *)
  (** rule: lock-keys *)
  (** kind: refines *)
  (** statement: at(helpers, any, scan(arrival_order(x))) => scan with locks at the helpers of at(helpers, hash k, x) *)
  (** condition: the state consists of tables, and the element lists the keys of all entries that its step may access; x has no order, not even for each sender, and no siblings *)
  (** needs: none *)
  Theorem lock_keys t x c : reads_listed -> writes_listed -> reachable t x c ->
    Permutation (executed c ++ map event (visits c)) x /\
    emitted c = scan step t (executed c) /\
    (forall k, locked c k = false -> stored c k = serial t (executed c) k) /\
    (finished c -> Permutation (executed c) x /\ forall k, locked c k = false) /\
    (ascending_keys -> finished c \/ exists c', move c c').
  Proof.
    intros Reads Writes R. pose proof (invariant_reachable Reads Writes R) as H. pose proof H as [Once Results _ Table].
    split; [exact Once|]. split; [exact Results|]. split; [|split].
    - intros k K. symmetry. now apply (free_current Table).
    - intros (W & F). unfold in_flight in Table. rewrite W, ?F in *. rewrite app_nil_r in Once. split; auto.
      intros k. destruct (locked c k) eqn:K; auto. now apply (locked_copied Table) in K.
    - intros A. exact (no_deadlock A H).
  Qed.

  (** Every run can be completed. *)
  Theorem locks_finish t x c : reads_listed -> writes_listed -> ascending_keys -> reachable t x c ->
    exists c' later, reachable t x c' /\ finished c' /\ executed c' = executed c ++ later.
  Proof.
    intros Reads Writes A. induction c as [c IH] using (induction_ltof1 _ work). intros R.
    destruct (no_deadlock A (invariant_reachable Reads Writes R)) as [F|(next & M)].
    - exists c, []. now rewrite app_nil_r.
    - destruct (IH next (locks_terminate M) (reachable_move R M)) as (c' & later & R' & F & X).
      destruct M; simpl in X; rewrite <- ?app_assoc in X; eauto.
  Qed.
End Locks.

(** ** Examples *)

(** Moves the balance of account 0 to account 1, or back, and returns the amount. *)
Definition transfer (t : Code -> nat) (back : bool) : (Code -> nat) * list nat :=
  let (from, to) := if back then (1, 0) else (0, 1) in (update (update t from 0) to (t to + t from), [t from]).

(** The hypotheses of [lock_keys] hold for a step that reads and writes two keys. *)
Theorem transfer_is_lockable : let keys := fun _ : bool => [0; 1] in
  reads_listed transfer keys /\ writes_listed transfer keys /\ ascending_keys keys.
Proof.
  split; [|split].
  - intros e t t' H. simpl in H. destruct e; simpl; rewrite !(H 0), !(H 1) by auto; split; auto; now intros k [<-|[<-|[]]].
  - intros [|] t [|[|k]] H; simpl in *; tauto.
  - exists lt. repeat split; try lia. repeat constructor.
Qed.

(** If each transfer visits its source account first, two opposite transfers wait for each other forever. *)
Theorem counter_lock_order : let keys := fun back : bool => if back then [1; 0] else [0; 1] in
  exists c, reachable transfer keys (fun _ => 5) [false; true] c /\ ~ finished c /\ forall c', ~ move transfer c c'.
Proof.
  eexists. split; [|split].
  - eapply reachable_move; [eapply reachable_move; [apply reachable_initial|]|]; eapply move_lock; simpl.
    + reflexivity.
    + reflexivity.
    + apply perm_swap.
    + reflexivity.
  - now intros (W & _).
  - intros c' [e taken k next later others P _|e taken last others view P _ K _|k v others P]; simpl in *;
      symmetry in P; pose proof (Permutation_in _ P (in_eq _ _)) as I.
    + now destruct I as [I|[I|[]]].
    + destruct I as [[= _ _ <-]|[[= _ _ <-]|[]]]; now destruct (K _ (in_eq _ _)).
    + destruct I.
Qed.

(** Moving operators across the boundary of a tick group. [batch] is an oracle: it assigns what comes to ticks. A rule
    that is equal has the same assignments on both sides; one that refines has fewer on the side of the plan. *)
From Coq Require Import List Permutation Arith Lia Bool.
From Suki Require Import History Algebra Observation Tick Conditions.
Import ListNotations.
Set Implicit Arguments.

(** The ticks [ts] take, together, what comes. Ticks without input are no ticks of theirs. *)
Definition batches {A} (o : order A) (x : list A) (ts : list (list A)) : Prop := same o (concat ts) x.
Definition filled {A} (ts : list (list A)) : list (list A) :=
  filter (fun b => match b with [] => false | _ => true end) ts.

Lemma concat_filled {A} (ts : list (list A)) : concat (filled ts) = concat ts.
Proof. induction ts as [|[|a b] ts IH]; simpl; congruence. Qed.

(** Orders that a stage leaves as they are. *)
Definition same_order {A B} (o : order A) (o' : order B) : Prop :=
  (o = NoOrder /\ o' = NoOrder) \/ (o = Total /\ o' = Total).

Lemma concat_map_flat {A B} (f : A -> list B) ts : concat (map (flat_map f) ts) = flat_map f (concat ts).
Proof. induction ts as [|b ts IH]; simpl; auto. now rewrite flat_map_app, IH. Qed.

(** ** map crosses batch both ways *)

Lemma cut_sequence {A} (x : list A) : forall (us : list (list nat)) , length (concat us) = length x ->
  exists ts, concat ts = x /\ map (@length A) ts = map (@length nat) us.
Proof.
  intros us. revert x. induction us as [|u us IH]; intros x L; simpl in *.
  - exists []. now destruct x.
  - rewrite app_length in L. destruct (IH (skipn (length u) x)) as (ts & E & M).
    + rewrite skipn_length. lia.
    + exists (firstn (length u) x :: ts). simpl. rewrite E, firstn_skipn, M. split; auto. f_equal.
      rewrite firstn_length. lia.
Qed.

Lemma cut_map {A B} (f : A -> B) (ts : list (list B)) : forall x, concat ts = map f x -> exists us, concat us = x /\
  map (map f) us = ts.
Proof.
  induction ts as [|t ts IH]; intros x E; simpl in *.
  - exists []. now destruct x.
  - symmetry in E. apply map_eq_app in E as (u & v & -> & <- & F). destruct (IH v (eq_sym F)) as (us & <- & <-).
    exists (u :: us). auto.
Qed.

(** rule: map-across-batch *)
(** statement: map(f, batch(x)) => batch(map(f, x)) *)
(** condition: the stream is a sequence or a bag *)
(** needs: none *)
Theorem map_across_batch {A B} (f : A -> B) (o : order A) (o' : order B) x : same_order o o' ->
  (forall ts, batches o x ts -> batches o' (map f x) (map (map f) ts)) /\
  (forall us, batches o' (map f x) us -> exists ts, batches o x ts /\ map (map f) ts = us).
Proof.
  intros [(-> & ->) | (-> & ->)]; unfold batches; simpl; split.
  - intros ts P. rewrite <- concat_map. now apply Permutation_map.
  - intros us P. apply Permutation_map_inv in P as (y & E & P). pose proof (cut_map f us) as C.
    destruct (C y (eq_sym (eq_sym E))) as (ts & <- & <-).
    exists ts. split; auto. now symmetry.
  - intros ts <-. now rewrite concat_map.
  - intros us E. pose proof (cut_map f us) as C. destruct (C x E) as (ts & <- & <-). eauto.
Qed.

(** ** flat_map moves into the tick, never out *)

(** Each assignment of inputs to ticks is one of their outputs: [flat_map] of the batch refines the batch of
    [flat_map]. *)
(** waits: flat-map-into-batch *)
(** kind: refines *)
(** statement: flat_map(f, batch(x)) refines batch(flat_map(f, x)) *)
(** condition: the stream is a sequence or a bag *)
(** needs: none *)
Theorem flat_map_into_batch {A B} (f : A -> list B) (o : order A) (o' : order B) x ts : same_order o o' ->
  batches o x ts -> batches o' (flat_map f x) (map (flat_map f) ts).
Proof.
  intros [(-> & ->) | (-> & ->)]; unfold batches; simpl; rewrite concat_map_flat.
  - now apply Permutation_flat_map.
  - now intros ->.
Qed.

(** Not back: one order of two items, counted in the tick. Inside it is two or nothing; outside it may be one and one.
    *)
Theorem counter_flat_map_into_batch :
  let two := fun _ : unit => [tt; tt] in
  (forall ts, batches Total [tt] ts -> filled (map (fun b => map (fun _ => 1) (flat_map two b)) ts) = [[1; 1]]) /\
  batches Total (flat_map two [tt]) [[tt]; [tt]].
Proof.
  split; [|reflexivity]. unfold batches. simpl. induction ts as [|[|[] b] ts IH]; simpl; intros E; try discriminate;
    auto.
  injection E as E. apply app_eq_nil in E as (-> & E). simpl. f_equal.
  clear IH. induction ts as [|[|a b] ts IH]; simpl in *; auto. discriminate.
Qed.

(** ** filter and filter_map cross batch, under stutter invariance *)

(** What yields at most one result for each element; a filter yields the element itself. *)
Definition picked {A B} (f : A -> option B) : list A -> list B :=
  flat_map (fun a => match f a with Some b => [b] | None => [] end).

(** Ticks that have become empty are none. *)
Definition kept {A B} (f : A -> option B) (ts : list (list A)) : list (list B) := filled (map (picked f) ts).

Lemma picked_split {A B} (f : A -> option B) x : forall u v, picked f x = u ++ v ->
  exists y z, x = y ++ z /\ picked f y = u /\ picked f z = v.
Proof.
  induction x as [|a x IH]; intros u v E; simpl in E.
  - symmetry in E. apply app_eq_nil in E as (-> & ->). now exists [], [].
  - destruct (f a) as [b|] eqn:F; simpl in E.
    + destruct u as [|c u]; simpl in E.
      * exists [], (a :: x). simpl. now rewrite F.
      * injection E as -> E. destruct (IH u v E) as (y & z & -> & <- & K). exists (a :: y), z. simpl. now rewrite F.
    + destruct (IH u v E) as (y & z & -> & <- & K). exists (a :: y), z. simpl. now rewrite F.
Qed.

Lemma picked_bag {A B} (f : A -> option B) x : forall l, Permutation l (picked f x) ->
  exists y, Permutation y x /\ picked f y = l.
Proof.
  induction x as [|a x IH]; intros l P; simpl in P.
  - apply Permutation_sym, Permutation_nil in P. subst. now exists [].
  - destruct (f a) as [b|] eqn:F; simpl in P.
    + destruct (in_split b l) as (u & v & ->).
      { apply (Permutation_in b (Permutation_sym P)). now left. }
      apply Permutation_sym, Permutation_cons_app_inv, Permutation_sym in P.
      destruct (IH _ P) as (y & Q & E). destruct (picked_split f y u v E) as (y1 & y2 & -> & <- & <-).
      exists (y1 ++ a :: y2). split.
      * rewrite <- Permutation_middle. now constructor.
      * unfold picked. rewrite flat_map_app. simpl. now rewrite F.
    + destruct (IH l P) as (y & Q & E). exists (a :: y). split; [now constructor|]. simpl. now rewrite F.
Qed.

Lemma kept_batches {A B} (f : A -> option B) (o : order A) (o' : order B) x ts : same_order o o' ->
  batches o x ts -> batches o' (picked f x) (kept f ts).
Proof.
  unfold batches, kept. rewrite concat_filled. unfold picked. rewrite concat_map_flat.
  intros [(-> & ->) | (-> & ->)]; simpl.
  - now apply Permutation_flat_map.
  - now intros ->.
Qed.

(** In a sequence, what is dropped goes with what comes next; at the end, in a tick of its own. *)
Lemma batches_kept {A B} (f : A -> option B) (o : order A) (o' : order B) x us : same_order o o' ->
  batches o' (picked f x) us -> Forall (fun b => b <> []) us -> exists ts, batches o x ts /\ kept f ts = us.
Proof.
  assert (Seq : forall us x, concat us = picked f x -> Forall (fun b => b <> []) us -> exists ts, concat ts = x /\
    kept f ts = us).
  { clear. induction us as [|u us IH]; intros x E N; simpl in E.
    - exists [x]. unfold kept. simpl. rewrite app_nil_r, <- E. auto.
    - inversion N as [|? ? N1 N2]; subst. destruct (picked_split f x u (concat us) (eq_sym E)) as (y & z & -> & F & G).
      destruct (IH z (eq_sym G) N2) as (ts & <- & K). exists (y :: ts). split; auto.
      unfold kept in *. simpl. rewrite F, K. destruct u; easy. }
  intros [(-> & ->) | (-> & ->)]; unfold batches; simpl; intros E N.
  - destruct (picked_bag f x E) as (y & P & F). destruct (Seq us y (eq_sym F) N) as (ts & <- & K). eauto.
  - now apply Seq.
Qed.

(** A group that is stutter invariant yields the same from both. *)
(** rule: filter-across-batch *)
(** statement: filter_map(f, batch(x)) => batch(filter_map(f, x)) *)
(** condition: the stream is a sequence or a bag; in a tick without input, the group emits nothing and its state is unchanged *)
(** needs: stutter-invariant *)
Theorem filter_across_batch {A B St O} (f : A -> option B) (body : St -> list B -> St * list O) (s0 : St) (o : order A)
  (o' : order B) x : same_order o o' -> stutter_invariant body ->
  (forall ts, batches o x ts -> exists us, batches o' (picked f x) us /\ Forall (fun b => b <> []) us /\
    yields body s0 us = yields (fun s b => body s (picked f b)) s0 ts) /\
  (forall us, batches o' (picked f x) us -> Forall (fun b => b <> []) us -> exists ts, batches o x ts /\
    yields (fun s b => body s (picked f b)) s0 ts = yields body s0 us).
Proof.
  intros Q H. assert (Y : forall ts s, yields (fun s b => body s (picked f b)) s ts = yields body s (kept f ts)).
  { unfold kept, filled. intros ts s. rewrite <- (yields_stutter (body := body) H). revert s.
    induction ts as [|b ts IH]; intros s; simpl; auto. now rewrite IH. }
  split.
  - intros ts E. exists (kept f ts). split; [now apply kept_batches with (o := o)|]. split; [|now rewrite Y].
    apply Forall_forall. intros b I. unfold kept, filled in I. apply filter_In in I. now destruct b.
  - intros us E N. destruct (batches_kept f (o := o) (o' := o') x Q E N) as (ts & F & K). exists ts. now rewrite Y, K.
Qed.

(** One that counts its ticks does not. *)
Theorem counter_filter_across_batch :
  let count := fun (n : nat) (_ : list nat) => (S n, [S n]) in
  let large := fun a => if 5 <? a then Some a else None in
  yields (fun s b => count s (picked large b)) 0 [[1]; [9]] = [1; 2] /\ yields count 0 (kept large [[1]; [9]]) = [1].
Proof. split; reflexivity. Qed.

(** ** Out of the tick

    What leaves a group, tick by tick, by a stage inside or behind: the same elements in the same order. *)
Definition all_ticks {A} (ts : list (list A)) : list A := concat ts.

(** rule: stateless-across-all-ticks *)
(** statement: all_ticks(stateless(p, x)) => stateless(p, all_ticks(x)) *)
(** condition: none *)
(** needs: none *)
Theorem stateless_across_all_ticks {A B} (p : stages A B) ts : all_ticks (map (stateless p) ts) =
  stateless p (all_ticks ts).
Proof.
  unfold all_ticks. rewrite stateless_each. rewrite <- concat_map_flat. f_equal. apply map_ext. intros b.
  apply stateless_each.
Qed.

(** Not an operator that sees where ticks end. *)
Theorem counter_stateless_across_all_ticks :
  let count := fun b : list nat => [length b] in all_ticks (map count [[1]; [2]]) <> count (all_ticks [[1]; [2]]).
Proof. discriminate. Qed.

(** Handlers that are split into a front and a back. An event of the front is [inl x], and one of the back is [inr y]. Each theorem
    finds an order of the events in which the source has the results of the plan. *)
From Coq Require Import List Permutation Arith.
Import ListNotations.
Set Implicit Arguments.

(** The state and the results of a scan. The latest event comes first. *)
Fixpoint handled {S E O} (step : S -> E -> S * list O) (s : S) (events : list E) : S * list O :=
  match events with
  | [] => (s, [])
  | e :: earlier =>
      let before := handled step s earlier in
      (fst (step (fst before) e), snd before ++ snd (step (fst before) e))
  end.

Section Independent.
  Variables (S X Y O : Type) (step : S -> X + Y -> S * list O).

  (** Both scans run the unchanged step on a state of their own. *)
  Definition apart (both : S * S) (e : X + Y) : S * S * list O :=
    match e with
    | inl _ => ((fst (step (fst both) e), snd both), snd (step (fst both) e))
    | inr _ => ((fst both, fst (step (snd both) e)), snd (step (snd both) e))
    end.

  (** The step for [e] reads only the fields [own], and does not change the fields [other]. *)
  Definition confined {A B} (own : S -> A) (other : S -> B) (e : X + Y) : Prop :=
    forall s t, own s = own t ->
      snd (step s e) = snd (step t e) /\ own (fst (step s e)) = own (fst (step t e)) /\ other (fst (step t e)) = other t.

  (** rule: split-handler *)
  (** kind: refines *)
  (** statement: scan(arrival_order(union(x, y))) => union(scan(arrival_order(x)), scan(arrival_order(y))) *)
  (** condition: no step for x uses a field that a step for y changes, or the reverse *)
  (** needs: none *)
  Theorem split_handler {A B} (front : S -> A) (back : S -> B) s events :
    (forall x, confined front back (inl x)) -> (forall y, confined back front (inr y)) ->
    let plan := handled apart (s, s) events in
    let source := handled step s events in
    snd plan = snd source /\ front (fst (fst plan)) = front (fst source) /\ back (snd (fst plan)) = back (fst source).
  Proof.
    intros HX HY. induction events as [|[x|y] events (R & F & K)]; simpl in *; auto.
    - destruct (HX x _ _ F) as (? & ? & ?). repeat split; congruence.
    - destruct (HY y _ _ K) as (? & ? & ?). repeat split; congruence.
  Qed.
End Independent.

(** If both kinds of events count in one field, the plan emits 0 twice, which neither order of the source does. *)
Theorem counter_split_handler :
  let step := fun n (_ : unit + unit) => (S n, [n]) in
  snd (handled (apart step) (0, 0) [inl tt; inr tt]) = [0; 0] /\ forall e f, snd (handled step 0 [e; f]) = [0; 1].
Proof. now split. Qed.

Section Counter.
  Variables (A V X Y O : Type).
  Record entry := { number : nat; content : V; results : list O }.
  Variables (create : A -> X -> A * entry) (key : Y -> nat) (update : Y -> option V -> option V * list O).

  Definition put (t : nat -> option V) k v : nat -> option V := fun j => if Nat.eq_dec j k then v else t j.

  Definition numbering (s : A * (nat -> option V)) (e : X + Y) :=
    match e with
    | inl x => let new := snd (create (fst s) x) in
        ((fst (create (fst s) x), put (snd s) (number new) (Some (content new))), results new)
    | inr y => let new := update y (snd s (key y)) in ((fst s, put (snd s) (key y) (fst new)), snd new)
    end.

  (** The runs of the plan: the events so far, the front's state, the entries in flight, the back's table, and the emitted results.
      Entries arrive in any order. The two premises are the condition of the rule. *)
  Inductive numbered a0 t0 : list (X + Y) -> A -> list entry -> (nat -> option V) -> list O -> Prop :=
  | numbered_start : numbered a0 t0 [] a0 [] t0 []
  | numbered_front es a flight t out x :
      numbered a0 t0 es a flight t out -> ~ In (number (snd (create a x))) (map number flight) ->
      numbered a0 t0 (inl x :: es) (fst (create a x)) (flight ++ [snd (create a x)]) t out
  | numbered_arrival es a before new after t out :
      numbered a0 t0 es a (before ++ new :: after) t out ->
      numbered a0 t0 es a (before ++ after) (put t (number new) (Some (content new))) (out ++ results new)
  | numbered_back es a flight t out y :
      numbered a0 t0 es a flight t out -> ~ In (key y) (map number flight) ->
      numbered a0 t0 (inr y :: es) a flight (put t (key y) (fst (update y (t (key y))))) (out ++ snd (update y (t (key y)))).

  (** rule: split-counter *)
  (** kind: refines *)
  (** statement: scan(arrival_order(union(x, y))) => scan(arrival_order(union(entries of scan(arrival_order(x)), y))) *)
  (** condition: steps for x use the tables only to insert at a new number, and no step for y accesses a number whose entry is in flight *)
  (** needs: none *)
  Theorem split_counter a0 t0 events a flight t out : numbered a0 t0 events a flight t out ->
    let source := handled numbering (a0, t0) events in
    Permutation (snd source) (out ++ flat_map results flight) /\ fst (fst source) = a /\
    (forall e, In e flight -> snd (fst source) (number e) = Some (content e)) /\
    (forall k, ~ In k (map number flight) -> snd (fst source) k = t k).
  Proof.
    induction 1 as [|es a flight t out x _ (P & F & I & T) N|es a before new after t out _ (P & F & I & T)|es a flight t out y _ (P & F & I & T) N];
      simpl in *.
    - repeat split; auto. contradiction.
    - rewrite F. repeat split; unfold put.
      + rewrite flat_map_app. simpl. rewrite app_nil_r, app_assoc. now apply Permutation_app_tail.
      + intros e [H|[<-|[]]]%in_app_or; destruct Nat.eq_dec as [E|]; auto; try congruence.
        destruct N. rewrite <- E. now apply in_map.
      + intros k. rewrite map_app, in_app_iff. simpl. intros H. destruct Nat.eq_dec as [->|]; [|apply T]; tauto.
    - repeat split; auto; unfold put.
      + rewrite P, !flat_map_app, <- app_assoc. simpl. apply Permutation_app_head, Permutation_app_swap_app.
      + intros e H. apply I. rewrite in_app_iff in *. simpl. tauto.
      + intros k H. destruct Nat.eq_dec as [->|]; [apply I, in_elt|]. apply T.
        rewrite map_app, in_app_iff in *. simpl. intuition congruence.
    - rewrite (T _ N). repeat split; auto; unfold put.
      + rewrite P, <- !app_assoc. apply Permutation_app_head, Permutation_app_comm.
      + intros e H. destruct Nat.eq_dec as [E|]; auto. destruct N. rewrite <- E. now apply in_map.
      + intros k H. destruct Nat.eq_dec; auto.
  Qed.
End Counter.

(** In the source, a read of slot 0 after any creation finds its entry. In a table that lacks the entry in flight, it does not. *)
Theorem counter_split_counter :
  let create := fun n (_ : unit) => (S n, {| number := n; content := tt; results := [] |}) in
  let step := numbering create (fun k => k) (fun _ v => (v, [v])) in
  snd (handled step (0, fun _ => None) [inr 0; inl tt; inl tt]) = [Some tt] /\
  snd (step (2, put (fun _ => None) 1 (Some tt)) (inr 0)) = [None].
Proof. now split. Qed.

Section Copies.
  (** The types of these steps are the condition of the rule: the back reads the fields [copy] of the front, which reads none of the back. *)
  Variables (A B C X Y O : Type) (front : A -> X -> A * list O) (copy : A -> C) (back : C -> B -> Y -> B * list O).

  Definition together (s : A * B) (e : X + Y) : A * B * list O :=
    match e with
    | inl x => ((fst (front (fst s) x), snd s), snd (front (fst s) x))
    | inr y => ((fst s, fst (back (copy (fst s)) (snd s) y)), snd (back (copy (fst s)) (snd s) y))
    end.

  (** The runs of the plan: the events that have taken effect, the front's state, its steps whose results are held, the back's copy and
      state, and the emitted results. A step that changes no copied field needs no message, because its copy equals the last one. *)
  Inductive copying a0 b0 : list (X + Y) -> A -> list (X * C * list O) -> C -> B -> list O -> Prop :=
  | copying_start : copying a0 b0 [] a0 [] (copy a0) b0 []
  | copying_front es a held c b out x : copying a0 b0 es a held c b out ->
      copying a0 b0 es (fst (front a x)) (held ++ [(x, copy (fst (front a x)), snd (front a x))]) c b out
  | copying_arrival es a x new own held c b out : copying a0 b0 es a ((x, new, own) :: held) c b out ->
      copying a0 b0 (inl x :: es) a held new b (out ++ own)
  | copying_back es a held c b out y : copying a0 b0 es a held c b out ->
      copying a0 b0 (inr y :: es) a held c (fst (back c b y)) (out ++ snd (back c b y)).

  (** The held steps lead from the source's state to the front's. *)
  Fixpoint leads (a : A) (held : list (X * C * list O)) (last : A) : Prop :=
    match held with
    | [] => a = last
    | (x, c, own) :: later => c = copy (fst (front a x)) /\ own = snd (front a x) /\ leads (fst (front a x)) later last
    end.

  Lemma leads_on held x last : forall a, leads a held last ->
    leads a (held ++ [(x, copy (fst (front last x)), snd (front last x))]) (fst (front last x)).
  Proof. induction held as [|[[? ?] ?] held IH]; simpl; intros a H; [now subst | intuition]. Qed.

  (** rule: split-with-copies *)
  (** kind: refines *)
  (** statement: scan(arrival_order(union(x, y))) => union(hold(f), scan(arrival_order(union(copies of f, y)))) for f = scan(arrival_order(x)) *)
  (** condition: no step for x uses a field that a step for y changes *)
  (** needs: none *)
  Theorem split_with_copies a0 b0 events a held c b out : copying a0 b0 events a held c b out ->
    exists earlier, handled together (a0, b0) events = ((earlier, b), out) /\ c = copy earlier /\ leads earlier held a.
  Proof.
    induction 1 as [|es a held c b out x _ (e & R & K & L)|es a x new own held c b out _ (e & R & K & L)|es a held c b out y _ (e & R & K & L)];
      simpl in *.
    - now exists a0.
    - exists e. auto using leads_on.
    - destruct L as (-> & -> & L). exists (fst (front e x)). now rewrite R.
    - exists e. now rewrite R, K.
  Qed.
End Copies.

(** A vote that follows the results of a new ballot sees that ballot in the source. Without the hold, it could see the initial copy. *)
Theorem counter_split_with_copies :
  let vote := fun ballot (_ _ : unit) => (tt, [ballot]) in
  snd (handled (together (fun n (_ : unit) => (S n, [])) (fun n => n) vote) (0, tt) [inr tt; inl tt]) <> snd (vote 0 tt tt).
Proof. discriminate. Qed.

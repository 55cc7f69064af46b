using GrainDb.Engine.Replication;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Replicas;

namespace GrainDb.Engine.Replicas;

/// <summary>A leader's append that waits for a turn of this node.</summary>
internal sealed class ArrivedAppend(ReplicaAcceptor acceptor, AppendRequest request, FollowerWork work)
    : TaskCompletionSource<AppendAnswer>,
        ITurnTaker
{
    private AppendAnswer? _answer;

    public bool TryStage(JournalFrame frame) => acceptor.TryStage(request, frame);

    public bool Settle(JournalFrame frame) =>
        (
            _answer = work.Guarded(acceptor, (request, frame), static (there, staged) =>
                there.Settle(staged.request, staged.frame)
            )
        )
            is not null;

    public void WriteAlone()
    {
        try
        {
            _answer = work.Guarded(acceptor, request, static (there, sent) => there.Append(sent));
        }
        catch (Exception exception)
        {
            SetException(exception);
            return;
        }

        Finish();
    }

    public void Finish()
    {
        SetResult(_answer ?? AcceptorCalls.Unable);
        if (_answer is not null)
            work.ApplyLater(acceptor);
    }
}

using GrainDb.Client;

namespace GrainDb.Shop;

/// <summary>Starts and steers the saga of <see cref="Reservations"/>. Any shop can, also one without a node.</summary>
internal static class ReservationRoutes
{
    public static void MapReservations(this WebApplication app)
    {
        var reservation = app.MapGroup("/reservations/{id}").AddEndpointFilter(AnswerAsync);
        reservation.MapPut("", async (GrainDbClient db, string id, Order order) =>
            order is { Item.Length: > 0, Quantity: > 0 }
                ? Show(await db.Sagas.StartAsync(Reservations.Saga, id, order))
                : Results.BadRequest("a reservation needs an item, and a quantity of at least 1")
        );
        reservation.MapGet("", async (GrainDbClient db, string id) => Show(await db.Sagas.GetAsync(id)));
        reservation.MapPost("/payment", async (GrainDbClient db, string id) =>
        {
            await db.Sagas.SignalAsync(id, Reservations.Paid);
            return Show(await db.Sagas.WaitAsync(id));
        });
        reservation.MapDelete("", async (GrainDbClient db, string id) =>
        {
            await db.Sagas.CancelAsync(id);
            return Show(await db.Sagas.WaitAsync(id));
        });
    }

    private static IResult Show(Saga saga) => Results.Ok(new { saga.Status, saga.Reason });

    /// <summary>Passes on the refusals that are the buyer's mistakes.</summary>
    private static async ValueTask<object?> AnswerAsync(
        EndpointFilterInvocationContext context,
        EndpointFilterDelegate next
    )
    {
        try
        {
            return await next(context);
        }
        catch (GrainDbException exception) when (StatusOf(exception.Code) is { } status)
        {
            return Results.Problem(exception.Detail, statusCode: status);
        }
    }

    private static int? StatusOf(string code) =>
        code switch
        {
            "invalid_request" => StatusCodes.Status400BadRequest,
            "saga_not_found" => StatusCodes.Status404NotFound,
            "saga_past_pivot" or "saga_state_conflict" => StatusCodes.Status409Conflict,
            "idempotency_mismatch" => StatusCodes.Status422UnprocessableEntity,
            _ => null,
        };
}
